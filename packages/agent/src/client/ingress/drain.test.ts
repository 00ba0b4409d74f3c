// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ingress_AwaitDrained, make } from '@serai/api';
import { AppError, nullLogger } from '#base';
import { FakeRpc, mockAlloc, mockRegistration, VirtualClock } from '#testing';
import { awaitIngressDrain } from './drain.ts';

/**
 * Returns how long a task waits if the servers are unreachable for a while and then report that the ingress has
 * drained.
 */
async function waitedMs(outageMs: number): Promise<number> {
  const clock = new VirtualClock();
  const rpc = new FakeRpc();
  const startMs = clock.nowMs();
  rpc.on(Ingress_AwaitDrained, () => {
    if (clock.nowMs() - startMs < outageMs) throw new AppError('unavailable', 'this server is stopping');
    return make(Ingress_AwaitDrained.reply, { Drained: true });
  });
  const services = [mockRegistration(mockAlloc(), { Tags: ['ingress.host=a.test'] })];
  const node = { region: 'global', secretId: '', signal: new AbortController().signal };
  const ended = awaitIngressDrain(services, node, { rpc, clock, log: nullLogger }).then(() => clock.nowMs());
  await clock.advance(60_000);
  return (await ended) - startMs;
}

test('a stopping task waits through a server outage, but no longer than its drain timeout', async () => {
  assert.deepEqual([await waitedMs(0), await waitedMs(5_000), await waitedMs(50_000)], [0, 5_000, 15_000]);
});
