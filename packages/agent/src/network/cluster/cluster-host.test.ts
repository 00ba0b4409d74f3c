// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkPeer } from '@serai/api';
import type { NetworkHost } from '../network-host.ts';
import { ClusterHost } from './cluster-host.ts';

test("local packets never jump to another program's routing rule", async () => {
  const range = '10.64.0.0/12';
  const block = '10.64.1.0/24';
  const self = make(NetworkPeer, { Blocks: [block] });
  const rules = new Map<string, string>();
  const run = async ({ input = '' }) => {
    for (const [, verb, priority = '', rule = ''] of input.matchAll(/^rule (\w+) priority (\d+) (.*)/gm)) {
      if (verb === 'add') rules.set(priority, rule);
      else rules.delete(priority);
    }
    const listed = [...rules].map(([priority, rule]) => `${priority}:\t${rule}\n`).join('');
    return { exitCode: 0, stderr: '', stdout: `${listed}unreachable ${range} \nunreachable ${block} \n` };
  };
  const host = new ClusterHost({ run, read: async () => '1', set: async () => {} } as unknown as NetworkHost);
  const isDamaged = async () => (await host.check(range, self, [])).parts.includes('routes');
  for (const isTaken of [false, true, false]) {
    if (isTaken) rules.set('96', 'from all lookup 51820');
    else rules.delete('96');
    assert.ok(await isDamaged());
    await host.applyRouting(range, self);
    assert.deepEqual([rules.has('93'), rules.has('96'), await isDamaged()], [!isTaken, isTaken, false]);
  }
  rules.set('96', 'veth1    inet 10.64.1.1/32 scope global veth1');
  assert.equal(await isDamaged(), false, 'an interface with that index is no rule');
});
