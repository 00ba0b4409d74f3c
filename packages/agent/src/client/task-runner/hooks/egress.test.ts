// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notifier, nullLogger } from '#base';
import { mockNode, mockTask, mockTaskGroup, VirtualClock } from '#testing';
import { EgressFeed } from '../../networks/egress-feed.ts';
import { egressFingerprinter } from '../../networks/fingerprinters.ts';
import { egressSourceHook } from './egress.ts';

test('a task that starts without nftables gets its rules once that is installed', async (t) => {
  const clock = new VirtualClock();
  const sources: unknown[] = [];
  const support = { rules: false, cgroups: false };
  let asked = 0;
  const egress = {
    support: async () => support,
    setSource: async (...args: unknown[]) => sources.push(args),
    conditions: () => [],
    attributes: async () => ({}),
    check: async () => {},
  };
  const registered = async (): Promise<void> => assert.fail(`registration ${++asked} does not happen`);
  const changes = { count: 0, changed: new Notifier() };
  const outbound = new EgressFeed('global', { egress, clock, log: nullLogger, registered, changes } as never);
  t.after(() => outbound.stop());
  const task = mockTask({ Name: 't', Driver: 'exec' });
  const group = mockTaskGroup({ Networks: null, Tasks: [task] });
  const context = { alloc: { ID: 'a' }, job: {}, group, task, node: mockNode() };
  await outbound.follow();
  await egressSourceHook({ outbound, clock }).beforeProcess?.(context as never, {} as never, '/cgroup');
  assert.deepEqual([sources, asked], [[['a', 't', { cgroup: '/cgroup' }]], 0]);

  support.rules = true;
  const addresses = () => ['127.0.0.1', '10.0.0.1', '203.0.113.7', 'fe80::1'].map((address) => ({ address }));
  const { attributes } = await egressFingerprinter(outbound).detect({ host: { addresses } } as never);
  assert.deepEqual([asked, attributes?.['unique.network.public-addresses']], [1, '203.0.113.7']);
});
