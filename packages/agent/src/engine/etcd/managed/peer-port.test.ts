// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { checkPeerPort } from './peer-port.ts';

test('a port in use is reported with the configuration key that changes it', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const url = `https://127.0.0.1:${port}`;
  await assert.rejects(checkPeerPort(url), {
    code: 'conflict',
    message: new RegExp(`^port ${port} of 127.0.0.1.* is taken: .*peer_port`),
  });
  server.close();
  await once(server, 'close');
  await checkPeerPort(url);
  await checkPeerPort(url);
});
