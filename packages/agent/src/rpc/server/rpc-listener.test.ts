// SPDX-License-Identifier: MPL-2.0
// The limits of an RPC listener that has no options for them, and those of the join channel.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { make, Status_Leader } from '@serai/api';
import { type LogFields, nullLogger, nullMetrics, systemClock } from '#base';
import { TlsStore } from '#pki';
import { TestCa, VirtualClock } from '#testing';
import type { RpcCaller } from '../caller.ts';
import { defaultMessageLimits, selector } from '../limits.ts';
import { parseAddress } from '../pool/dial.ts';
import { joinDial } from '../pool/join-dial.ts';
import { Router } from '../router.ts';
import { MuxConnection, SequenceNumbers } from '../wire/mux-connection.ts';
import { YamuxSession } from '../yamux/session.ts';
import { RpcListener, type RpcListenerDependencies, type RpcListenerOptions } from './rpc-listener.ts';

const query = make(Status_Leader.request, { Region: 'global' });

async function listen(
  t: TestContext,
  options: Partial<RpcListenerOptions> = {},
  dependencies: Partial<RpcListenerDependencies> = {},
) {
  const clock = new VirtualClock();
  const router = new Router();
  const refusals: unknown[] = [];
  const log = {
    ...nullLogger,
    warn: (_: string, fields?: LogFields) => void refusals.push(fields?.['reason']),
  };
  const listener = new RpcListener(
    { host: '127.0.0.1', port: 0, drainMs: 0, ...options },
    { clock, log, metrics: nullMetrics, router, ...dependencies },
  );
  await listener.start();
  t.after(() => listener.stop());
  const dial = async (): Promise<Socket> => {
    const socket = connect({ ...parseAddress(listener.address), noDelay: true }).on('error', () => {});
    t.after(() => socket.destroy());
    await once(socket, 'connect');
    return socket;
  };
  return { address: listener.address, clock, router, refusals, dial };
}

/** Opens a join connection to a new listener. */
async function joined(t: TestContext) {
  const ca = await TestCa.create();
  const router = new Router();
  const tls = new TlsStore(await ca.setup(), { clock: systemClock, log: nullLogger });
  const join = { router, admit: () => true };
  const { address, clock } = await listen(t, { handshakeTimeoutMs: 60_000 }, { tls, join });
  const channel = await joinDial(
    { address, trust: { caPem: ca.issuer.certificatePem }, region: 'global', timeoutMs: 60_000 },
    { clock: systemClock, log: nullLogger, signal: new AbortController().signal },
  );
  t.after(() => channel.close());
  return { channel, clock, router };
}

/** Keeps `limit` calls running, and checks that one more is rejected. */
async function checkCallLimit(router: Router, caller: RpcCaller, limit: number): Promise<void> {
  const full = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  let calls = 0;
  router.handle(Status_Leader, async () => {
    calls += 1;
    if (calls === limit) full.resolve();
    if (calls <= limit) await released.promise;
    return 'x';
  });
  const replies = Promise.all(Array.from({ length: limit }, () => caller.call(Status_Leader, query)));
  try {
    await Promise.race([full.promise, replies]);
    await assert.rejects(caller.call(Status_Leader, query), /too many calls at once/);
  } finally {
    released.resolve();
    await replies;
  }
}

test('limit: a silent connection is closed after the default handshake timeout of 5 s', async (t) => {
  const { clock, refusals, dial } = await listen(t);
  await dial();
  await clock.waitForTimers(1);
  await clock.advance(4_999);
  assert.equal(refusals.length, 0);
  await clock.advance(1);
  assert.deepEqual(refusals, ['no first byte in time']);
});

test('limit: by default, connections per client beyond 100 are closed', async (t) => {
  const { clock, refusals, dial } = await listen(t);
  for (let i = 0; i < 100; i++) await dial();
  // Each accepted connection starts its handshake timer.
  await clock.waitForTimers(100);
  await Promise.race([once((await dial()).resume(), 'close'), clock.waitForTimers(101)]);
  assert.deepEqual(refusals, ['too many connections of this address']);
});

test('limit: by default, running calls beyond 4,096 on one connection are rejected', async (t) => {
  const { router, dial } = await listen(t, { yamux: { maxIncomingStreams: 5_000 } });
  const transport = await dial();
  transport.write(Buffer.of(selector.multiplexV2));
  const clock = new VirtualClock();
  const session = new YamuxSession(
    { role: 'client' },
    { transport, clock, log: nullLogger, onStream: () => {} },
  );
  const caller = new MuxConnection(
    { maxIdleStreams: 0, limits: defaultMessageLimits, hop: false },
    { session, clock, numbers: new SequenceNumbers() },
  );
  await checkCallLimit(router, caller, 4_096);
});

test('limit: concurrent calls beyond 4 on a join connection are rejected', async (t) => {
  const { channel, router } = await joined(t);
  await checkCallLimit(router, channel, 4);
});

test('limit: a join connection is closed after a timeout of 30 s, even if it is in use', async (t) => {
  const { channel, clock, router } = await joined(t);
  router.handle(Status_Leader, () => 'x');
  assert.equal(await channel.call(Status_Leader, query), 'x');
  await clock.advance(29_999);
  assert.equal(await channel.call(Status_Leader, query), 'x');
  await clock.advance(1);
  await assert.rejects(channel.call(Status_Leader, query));
});
