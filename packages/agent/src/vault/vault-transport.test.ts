// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { VaultTransport } from './vault-transport.ts';

test('a Vault response has at most 4 MiB', async (t) => {
  const server = createServer(({ url = '' }, response) => {
    response.end(Buffer.alloc(Number(url.slice('/v1/'.length)), 'x'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const transport = new VaultTransport(
    { address, namespace: '', tls: { serverName: '', skipVerify: false } },
    new VirtualClock(),
  );
  t.after(() => {
    transport.close();
    server.close();
  });
  const read = async (bytes: number): Promise<number> => {
    const call = { method: 'GET', path: String(bytes), body: undefined, headers: {}, signal: undefined };
    return (await transport.send(call)).text.length;
  };
  assert.equal(await read(4 * 2 ** 20), 4 * 2 ** 20);
  await assert.rejects(read(4 * 2 ** 20 + 1), /the response is too large/);
});

test('a TLS alert about the client certificate names the settings', async (t) => {
  const badCertificate = Buffer.from([21, 3, 3, 0, 2, 2, 42]);
  const server = createTcpServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end(badCertificate)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const transport = new VaultTransport(
    { address, namespace: '', tls: { serverName: '', skipVerify: false } },
    new VirtualClock(),
  );
  t.after(() => transport.close());
  await assert.rejects(
    transport.send({ method: 'GET', path: 'sys/health', body: undefined, headers: {}, signal: undefined }),
    /cert_file and key_file.*VAULT_CLIENT_KEY for a command$/,
  );
});
