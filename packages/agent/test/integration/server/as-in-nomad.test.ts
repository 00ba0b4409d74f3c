// SPDX-License-Identifier: MPL-2.0
// The shortest forms of generated sequences (conformance/scheduler) in which Serai once differed from Nomad 1.11.3.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { seraiCluster } from '../../conformance/scheduler/cluster.ts';
import { runSequences } from '../../conformance/scheduler/run-sequences.ts';
import type { Spec, Step } from '../../conformance/scheduler/sequences.ts';

async function after(t: TestContext, spec: Spec, ...steps: Step[]): Promise<Record<string, string>> {
  const { job } = await runSequences(await seraiCluster(t), [{ name: 'job', spec, steps }]);
  return job?.at(-1) ?? {};
}

const service: Spec = { type: 'service', count: 1, parallel: 1 };
const sysbatch: Spec = { type: 'sysbatch', count: 1 };

test('a replacement avoids the nodes on which its predecessors failed', async (t) => {
  const { where } = await after(t, { ...service, attempts: 1 }, { do: 'fail task' }, { do: 'stop alloc' });
  assert.equal(where, 'b');
});

test('a deployment fails at once if an unhealthy allocation has no reschedule attempts left', async (t) => {
  const crash: Step = { do: 'run', change: { behavior: 'crash' } };
  const { deployments, runs } = await after(t, { ...service, attempts: 1 }, crash);
  assert.deepEqual([deployments, runs], ['v0 successful, v1 failed', '[0]×3']);
});

test('unhealthy canaries are not promoted, with the status 500', async (t) => {
  const update: Step = { do: 'run', change: { behavior: 'unhealthy' } };
  const { response } = await after(t, { ...service, canary: 1, attempts: 1 }, update, { do: 'promote' });
  assert.equal(response, '500');
});

test('a drain lets a sysbatch allocation finish', async (t) => {
  const { where, nodes } = await after(t, sysbatch, { do: 'drain', node: 'a' });
  assert.deepEqual([where, nodes], ['a, b, c', 'a draining']);
});

test('a sysbatch job runs its count on each node, and can be scaled', async (t) => {
  assert.equal((await after(t, { ...sysbatch, count: 2 }))['where'], 'a×2, b×2, c×2');
  assert.equal((await after(t, sysbatch, { do: 'scale', count: 0 }))['where'], '');
});

test('adding distinct_property to a system job stops the allocations that violate it', async (t) => {
  const change: Step = { do: 'run', change: { constraint: 'one per rack' } };
  const { where, runs } = await after(t, { type: 'system', count: 1 }, change);
  assert.match(where ?? '', /^[ab], c$/);
  assert.equal(runs, '[0]×3');
});

test("Nomad's `alloc stop` does not run a batch task without reschedule attempts again", async (t) => {
  const { runs } = await after(t, { type: 'batch', count: 1, attempts: 0 }, { do: 'stop alloc' });
  assert.equal(runs, '[0]');
});

test('without ?reschedule, as from `job restart -reschedule`, a stopped batch allocation is replaced', async (t) => {
  const cluster = await seraiCluster(t);
  await runSequences(cluster, [{ name: 'job', spec: { type: 'batch', count: 1, attempts: 0 }, steps: [] }]);
  const allocs = async () => (await cluster.http<{ ID: string }[]>('GET allocations')).value ?? [];
  await cluster.http(`PUT allocation/${(await allocs())[0]?.ID}/stop`);
  await cluster.idle();
  assert.equal((await allocs()).length, 2);
});

test('a rollback to a lower count keeps the lowest allocation indexes', async (t) => {
  const spec: Spec = { ...service, count: 3, parallel: 2, attempts: 1, autoRevert: true, failFast: true };
  const steps: Step[] = [
    { do: 'scale', count: 2 },
    { do: 'node down', node: 'a' },
    { do: 'run', change: { behavior: 'crash' } },
  ];
  assert.equal((await after(t, spec, ...steps))['runs'], '[0]×4, [1], [2]×2');
});
