// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkPeer } from '@serai/api';
import type { NetworkHost } from '../network-host.ts';
import { ClusterHost } from './cluster-host.ts';

test("an earlier release's routing rule is removed, but not another program's", async () => {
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
  await host.applyRouting(range, self);
  rules.set('93', `to ${range} iif lo goto 96`).set('96', 'from all lookup 51820');
  assert.ok(await isDamaged());
  await host.applyRouting(range, self);
  assert.deepEqual([rules.has('93'), rules.has('96'), await isDamaged()], [false, true, false]);
  rules.set('96', 'veth1    inet 10.64.1.1/32 scope global veth1');
  assert.equal(await isDamaged(), false, 'an interface with that index is no rule');
});

test('a node with a new key starts a handshake with each peer, which would otherwise retry only after 5 s', async () => {
  const changes: string[] = [];
  const run = async ({ file, args = [] }: { file: string; args?: readonly string[] }) => {
    if (file === 'wg' && args[0] === 'set') changes.push(args.slice(2).join(' '));
    const hasPeer = args.includes('endpoints') && changes.length > 0;
    return { exitCode: 0, stderr: '', stdout: hasPeer ? 'other\t192.0.2.1:4651\n' : '' };
  };
  const machine = { run, set: async () => {}, exists: async () => false };
  const host = new ClusterHost(machine as unknown as NetworkHost);
  const self = make(NetworkPeer, { Blocks: ['10.64.1.0/24'] });
  const peers = new Map([['other', { endpoint: '192.0.2.1:4651', allowed: '10.64.2.0/24' }]]);
  for (const privateKey of ['first', 'second', 'second'])
    await host.applyTunnel('10.64.0.0/12', {
      self,
      identity: { privateKey, port: 4651 },
      plan: { peers, narrow: new Map() },
    });
  assert.deepEqual(changes.slice(1), [
    'peer other persistent-keepalive off peer other persistent-keepalive 25 allowed-ips 10.64.2.0/24',
  ]);
});
