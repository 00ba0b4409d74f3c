// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { make, NetworkCursor, NetworkDelta, NetworkPeer } from '@serai/api';
import { nullLogger } from '#base';
import { VirtualClock } from '#testing';
import type { NetworkHost } from '../network-host.ts';
import type { NetworkRecord } from '../network-record.ts';
import { ClusterMember } from './cluster-member.ts';
import { needsIpv6 } from './ipv6-ports.ts';

const ports = [{ hostAddress: '', hostPort: 8088, port: 80, protocol: 'tcp' }];
const addresses = '20010db8000000000000000000000007 02 40 00 00     eth0\n';

/** Returns a member with one allocation, on a host that only records commands and settings. */
async function memberOn(t: TestContext, { servers = [] as string[], hasIpv6 = false, isOldKernel = false }) {
  const directory = await mkdtemp(join(tmpdir(), 'serai-member-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const done: string[] = [];
  const machine = {
    run: async ({ file, args = [], input = '' }) => {
      done.push(`${file} ${args.join(' ')}\n${input}`);
      return { exitCode: isOldKernel && input.includes('cgroupv2') ? 1 : 0, stdout: '', stderr: '' };
    },
    read: async (path) => (path.endsWith('if_inet6') ? addresses : '1'),
    exists: async (path) => path.endsWith('alive'),
    set: async (path, value) => void done.push(`${path}=${value}`),
  } satisfies Partial<NetworkHost>;
  const cluster = { address: '10.98.0.3', namespace: 'red', isInternal: false, hasIpv6 };
  const record: Partial<NetworkRecord> = { allocId: 'a1', ports, cluster };
  const member = new ClusterMember(
    { directory, port: 4651, bridge: 'nomad' },
    {
      machine: machine as unknown as NetworkHost,
      clock: new VirtualClock(),
      log: nullLogger,
      nodeId: () => 'n1',
      privateKey: () => '',
      servers: async () => servers,
      networks: () => [record as NetworkRecord],
      admit: async () => {},
      setZones: () => {},
    },
  );
  /** Applies a view, and returns what the member did to the host. */
  const follow = async (Range: string, isMember = true, IsOpenToHosts = false): Promise<string> => {
    const Peer = make(NetworkPeer, { NodeID: 'n1', Blocks: ['10.98.0.0/26'] });
    const Entries = isMember ? [{ Topic: '', Key: 'n1', Peer }] : [];
    const Cursor = make(NetworkCursor, { Topics: ['', 'red'] });
    const delta = make(NetworkDelta, { Range, InUse: true, Cursor, Reset: [''], Entries, IsOpenToHosts });
    member.view.apply({ ...delta, Guests: { Topics: [], HasCallees: true } });
    await member.sync();
    return done.splice(0).join('\n');
  };
  return { directory, member, follow, done };
}

test('a node never claims a range that contains a server, and releases one that comes to', async (t) => {
  const servers = ['10.98.0.200'];
  const { member, follow, done } = await memberOn(t, { servers });
  await assert.rejects(follow('10.98.0.0/24'), /contains 10.98.0.200, at which this node reaches a server/);
  assert.deepEqual([done, member.isActive], [[], false]);
  servers.pop();
  assert.match(await follow('10.98.0.0/24'), /route replace unreachable 10.98.0.0\/24/);
  servers.push('10.98.0.201');
  await assert.rejects(follow('10.98.0.0/24'), /contains 10.98.0.201/);
  assert.match(done.join('\n'), /route flush proto 213/);
});

test("a node releases a range that is no longer the cluster's, after cutting off its allocations", async (t) => {
  const { member, follow } = await memberOn(t, {});
  await follow('10.98.0.0/24');
  assert.equal(await follow('10.98.0.0/24', false), '', 'without its own entry, it keeps the rules');
  assert.match(await follow('10.56.0.0/13', false), /link delete sra-0a620003.*route flush proto 213/s);
  assert.equal(member.isActive, false);
});

test('a static port is published over IPv6 on a host that has an address, which keeps its default route', async (t) => {
  const linkLocal = 'fe800000000000000000000000000007 02 40 20 80     eth0\n';
  const needs = (text: string, hostAddress = '') =>
    needsIpv6({ read: async () => text }, [{ hostAddress, hostPort: 1, port: 1 }]);
  assert.deepEqual(await Promise.all([needs(addresses), needs(linkLocal), needs(addresses, '192.0.2.1')]), [
    true,
    false,
    false,
  ]);
  const applied = await (await memberOn(t, { hasIpv6: true })).follow('10.98.0.0/24');
  assert.match(applied, /tcp dport 8088 dnat to \[fd73:6572:6169::a62:3\]:80/);
  assert.match(applied, /ip6 serai_cluster forward iifname "sra-\*" reject/);
  assert.match(applied, /eth0\/accept_ra=2\n\S+\/all\/forwarding=1/);
  assert.doesNotMatch(await (await memberOn(t, {})).follow('10.98.0.0/24'), /all\/forwarding/);
});

const guest = { allocId: 'g', namespace: 'red', services: [], isConfined: true };

test('a confined task is matched by its cgroup, or by its account on a kernel that cannot', async (t) => {
  for (const isOldKernel of [false, true]) {
    const { member, follow } = await memberOn(t, { isOldKernel });
    await member.guests.put(guest);
    await member.guests.setSource('g', 'a', { cgroup: '/sys/fs/cgroup/alive', uid: 7 });
    await member.guests.setSource('g', 'b', { cgroup: '/sys/fs/cgroup/gone', uid: 8 });
    const done = await follow('10.98.0.0/24');
    assert.deepEqual([/"alive" : goto/.test(done), /skuid 7 jump/.test(done)], [!isOldKernel, isOldKernel]);
    assert.doesNotMatch(done, /gone|skuid 8/);
  }
});

test('a task that an update confines in place gets rules, and keeps them when the agent stops', async (t) => {
  const { member, follow, done } = await memberOn(t, {});
  await member.guests.put({ ...guest, isConfined: false });
  await member.guests.setSource('g', 'a', { uid: 7 });
  assert.doesNotMatch(await follow('10.98.0.0/24'), /skuid|uidrange/);
  await member.guests.put(guest);
  assert.match(done.splice(0).join(), /skuid 7.*uidrange 7-7/s);
  member.guests.close();
  await member.guests.setSource('g', 'a');
  assert.deepEqual(done, []);
  member.guests.restore([{ ...guest, sources: [] }]);
  await member.load();
  assert.equal(member.guests.source('g', 'a')?.uid, 7);
});

test("a reused address loses its former owner's access", async (t) => {
  const { guests } = (await memberOn(t, {})).member;
  for (const namespace of ['red', 'blue']) {
    await guests.put({ ...guest, allocId: namespace, namespace });
    await guests.setSource(namespace, 'a', { address: '172.17.0.2' });
  }
  assert.deepEqual(
    guests.filtered().map(({ namespace }) => namespace),
    ['blue'],
  );
});

test('tenants that only an account identifies are a condition while they share it', async (t) => {
  for (const isOldKernel of [false, true]) {
    const { member, follow } = await memberOn(t, { isOldKernel });
    await follow('10.98.0.0/24');
    for (const namespace of ['red', 'blue']) {
      assert.deepEqual(member.conditions(), []);
      await member.guests.put({ ...guest, allocId: namespace, namespace });
      await member.guests.setSource(namespace, 'a', { cgroup: `/sys/fs/cgroup/${namespace}/alive`, uid: 7 });
    }
    assert.deepEqual(
      member.conditions().map(({ id }) => id),
      isOldKernel ? ['cluster-accounts'] : [],
    );
  }
});

test("a cluster that is open to the host's network filters only the guests on bridges", async (t) => {
  const { member, follow } = await memberOn(t, {});
  await member.guests.put(guest);
  await member.guests.setSource('g', 'a', { uid: 7 });
  await member.guests.setSource('g', 'b', { address: '172.17.0.2' });
  const open = await follow('10.98.0.0/24', true, true);
  assert.doesNotMatch(open, /skuid|uidrange/);
  assert.match(open, /172.17.0.2 : jump/);
  assert.match(await follow('10.98.0.0/24'), /skuid 7 jump/);
});

test("only the guests of exempt namespaces reach everything from the host's network", async (t) => {
  const { member, follow, done } = await memberOn(t, {});
  await follow('10.98.0.0/24');
  member.view.apply({ ...member.view.whole(), IsOpenToHosts: true, OpenNamespaces: ['red'] });
  for (const [namespace, uid] of Object.entries({ red: 7, blue: 8 })) {
    await member.guests.put({ ...guest, allocId: namespace, namespace });
    await member.guests.setSource(namespace, 'a', { cgroup: `/sys/fs/cgroup/${namespace}/alive`, uid });
  }
  const commands = done.join('\n');
  assert.match(commands, /"red\/alive" : accept/);
  assert.match(commands, /"blue\/alive" : goto guest_/);
  assert.deepEqual(commands.match(/uidrange \S+/g), ['uidrange 8-8']);
});

test("the last task's map is deleted before the chain that it jumps to", async (t) => {
  const { member, follow, done } = await memberOn(t, {});
  await member.guests.put(guest);
  await member.guests.setSource('g', 'a', { cgroup: '/sys/fs/cgroup/alive', uid: 7 });
  await follow('10.98.0.0/24');
  await member.guests.setSource('g', 'a');
  assert.match(done.join(), /delete set [\w ]+ cgroups_.*delete chain [\w ]+ guest_/s);
});

test("an ended confined task's account connects only from known tasks, also after an agent restart", async (t) => {
  const { member, follow, done, directory } = await memberOn(t, {});
  await follow('10.98.0.0/24');
  for (const [allocId, isConfined] of [
    ['own', false],
    ['g', true],
  ] as const) {
    assert.equal(done.length, 0);
    await member.guests.put({ ...guest, allocId, isConfined });
    await member.guests.setSource(allocId, 'a', {
      cgroup: `/sys/fs/cgroup/alive/task-${allocId}-alive`,
      uid: 7,
    });
  }
  await member.guests.retain((id) => id === 'own');
  const next = await memberOn(t, {});
  await cp(directory, next.directory, { recursive: true });
  await next.member.load();
  const rules = await next.follow('10.98.0.0/24');
  assert.match(
    rules,
    /skuid \{ 7 \} drop.*\{ "alive\/task-own-alive" : accept, "alive" : jump unknown_task \}/s,
  );
  assert.doesNotMatch(rules, /uidrange/);
});

test('a restarted agent remembers the callers that other nodes may not know', async (t) => {
  const before = await memberOn(t, {});
  const after = await memberOn(t, {});
  await before.follow('10.98.0.0/24');
  await before.member.vouch('a1', new Set(['n2']));
  await cp(before.directory, after.directory, { recursive: true });
  await after.member.load();
  assert.deepEqual(after.member.unconfirmed, [{ allocId: 'a1', nodeIds: ['n2'] }]);
});
