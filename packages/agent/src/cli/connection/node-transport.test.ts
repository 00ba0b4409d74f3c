// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { test } from 'node:test';
import { NodeTransport } from './node-transport.ts';

test('connections with an earlier certificate are closed, unless they carry a stream', async (t) => {
  const sockets: Socket[] = [];
  let stream: ServerResponse | undefined;
  const server = createServer({ keepAliveTimeout: 0 }, ({ url, socket }, response) => {
    sockets.push(socket);
    if (url !== '/stream') return void response.end();
    stream = response;
    response.write('first ');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const transport = new NodeTransport({ address, isTlsStale: () => true });
  t.after(() => {
    transport.close();
    server.close();
  });
  const get = (path: string) => transport.send({ method: 'GET', path, headers: {} } as never);
  const streaming = await get('/stream');
  await (await get('/')).text();
  const closed = once(sockets[1] ?? assert.fail(), 'close');
  for (let i = 0; i < 3; i++) await (await get('/')).text();
  await closed;
  stream?.end('last');
  assert.equal(await streaming.text(), 'first last');
});
