// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { LivenessProbe, probeIntervalFactor } from './liveness-probe.ts';

test('a server receives as many liveness probes from 5,000 clients as from 200', async () => {
  const heard = async (nodes: number, servers: number) => {
    const clock = new VirtualClock();
    let probes = 0;
    const probe = () => {
      probes += 1;
      return 0;
    };
    new LivenessProbe({ session: { probe }, clock }).wait(
      assert.fail,
      probeIntervalFactor({ nodes, servers }),
    );
    await clock.advance(75_000);
    return (probes * nodes) / servers;
  };
  assert.equal(await heard(3, 3), 100);
  assert.deepEqual(
    [await heard(200, 1), await heard(5_000, 1), await heard(5_000, 5)],
    [20_000, 20_000, 20_000],
  );
});
