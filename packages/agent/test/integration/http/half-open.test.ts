// SPDX-License-Identifier: MPL-2.0
// Other clients are still served while one address opens ten thousand handshakes that never complete.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:https';
import { test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import { TlsStore } from '#pki';
import { openHalfOpenConnections, strictTls, TestCa, testHttp, until } from '#testing';

test('10,000 half-open handshakes from one address do not block other clients', async (t) => {
  const ca = await TestCa.create();
  const open = { ...strictTls, verifyHttpsClient: false };
  const store = new TlsStore(await ca.setup({}, open), { clock: systemClock, log: nullLogger });
  const { port } = await testHttp(t, {
    options: { handshakeTimeoutMs: 60_000, maxConnectionsPerClient: 100 },
    dependencies: { tls: store },
  });
  const health = async (): Promise<number | undefined> => {
    const sent = request({
      host: '127.0.0.1',
      localAddress: '127.0.0.2',
      servername: 'localhost',
      port,
      path: '/v1/agent/health',
      ca: ca.issuer.certificatePem,
      agent: false,
    });
    sent.end();
    const [response] = (await once(sent, 'response')) as [import('node:http').IncomingMessage];
    response.resume();
    return response.statusCode;
  };
  const stillOpen = await openHalfOpenConnections(t, {
    port,
    from: '127.0.0.1',
    total: 10_000,
    // the first bytes of a handshake
    firstBytes: Uint8Array.of(0x16, 3, 1, 2, 0),
    between: async () => assert.equal(await health(), 200),
  });
  await until(() => stillOpen() <= 600);
  assert.equal(await health(), 200);
});
