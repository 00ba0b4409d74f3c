// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { nullLogger, seededRandom } from '#base';
import { freePort, VirtualClock } from '#testing';
import { DnsServer, maxDnsConnections } from './dns-server.ts';
import { MemoryCatalog } from './fixture.ts';
import { defaultDnsSettings } from './settings.ts';
import { encodeQuery } from './wire/encode.ts';
import { recordType } from './wire/message.ts';

/** Sends a query, and returns whether a response arrives before the connection is closed. */
function isServed(socket: Socket): Promise<boolean> {
  const query = encodeQuery(7, { name: ['web', 'service', 'consul'], type: recordType.a, class: 1 });
  socket.write(Buffer.concat([Buffer.of(0, query.length), query]));
  return new Promise((resolve) => {
    socket.once('data', () => resolve(true)).once('close', () => resolve(false));
  });
}

test('DNS connections beyond the limit are closed', async (t) => {
  const address = { host: '127.0.0.1', port: await freePort() };
  const server = new DnsServer(
    {
      listeners: [address],
      settings: defaultDnsSettings,
      recursors: { addresses: [], timeoutMs: 100, strategy: 'sequential' },
      clients: ['127.0.0.0/8'],
      ratePerAddress: 0,
    },
    {
      source: new MemoryCatalog([{ node: 'one', nodeAddress: '10.2.0.1', service: 'web' }]),
      token: () => '',
      clock: new VirtualClock(),
      random: seededRandom(1),
      log: nullLogger,
    },
  );
  await server.start();
  const sockets: Socket[] = [];
  t.after(async () => {
    await server.stop();
    for (const socket of sockets) socket.destroy();
  });
  const open = async (): Promise<Socket> => {
    const socket = connect(address).on('error', () => {});
    sockets.push(socket);
    await once(socket, 'connect');
    return socket;
  };
  for (let count = 1; count < maxDnsConnections; count++) await open();
  assert.equal(await isServed(await open()), true);
  assert.equal(await isServed(await open()), false);
});
