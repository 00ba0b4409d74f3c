// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '#base';
import { providerFetch } from './provider-fetch.ts';

test("an identity provider is reached through the environment's proxy, unless it is on loopback", async (t) => {
  const requested: (string | undefined)[] = [];
  const server = createServer(({ url }, response) => {
    requested.push(url);
    response.end('{}');
  });
  server.on('connect', ({ url }, socket) => {
    requested.push(url);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  Object.assign(process.env, { https_proxy: address, http_proxy: address, no_proxy: '', NO_PROXY: '' });
  const fetchProvider = providerFetch([], systemClock);
  await assert.rejects(fetchProvider('https://idp.invalid/keys'), /403/);
  await fetchProvider(`${address}/keys`);
  assert.deepEqual(requested, ['idp.invalid:443', '/keys']);
});
