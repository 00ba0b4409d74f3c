// SPDX-License-Identifier: MPL-2.0
// One node's cluster network on the real kernel: an application calls the name `db`, which has two instances.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { make, NetworkCursor, NetworkDelta, NetworkEndpoint, NetworkPeer } from '@serai/api';
import { nullLogger } from '#base';
import { ClusterMember, type NetworkHost, networkHost } from '#network';
import { GuestHost } from '../../../src/network/cluster/guest-host.ts';
import { Guest } from '../../../src/network/cluster/guests.ts';
import { HostFlows } from '../../../src/network/firewall/flows.ts';
import type { NetworkRecord } from '../../../src/network/network-record.ts';
import { VirtualClock } from '../../../src/testing/virtual-clock.ts';
import { shellOn } from '../../e2e/machines/stage/cluster-network.ts';
import { Machine, skipWithoutMachines } from '../../e2e/machines/stage/machine.ts';
import { holds } from '../../e2e/machines/stage/mesh.ts';
import { bootWithSockets } from './stage.ts';

const missing = ['/usr/sbin/nft', '/usr/sbin/conntrack', '/usr/bin/socat'].find((path) => !existsSync(path));
const options = {
  skip: skipWithoutMachines() || (missing !== undefined && `needs ${missing}`),
  timeout: 120_000,
};
const db = '10.56.0.230';
const ready = { Ready: ['db'] };
const addressOf = (index: number): string => `10.56.0.${3 + index}`;
type Instances = readonly (Partial<NetworkEndpoint> | undefined)[];

function deltaWith(instances: Instances): NetworkDelta {
  const endpoints = [{ Names: [] }, ...instances].flatMap((more, i) => {
    const Address = addressOf(i);
    const Endpoint = make(NetworkEndpoint, {
      Address,
      AllocID: Address,
      NodeID: 'n1',
      Namespace: 'red',
      Networks: ['default'],
      Names: ['db'],
      ...more,
    });
    return more ? { Topic: 'red', Key: `a${Address}`, Endpoint } : [];
  });
  const Peer = make(NetworkPeer, { NodeID: 'n1', Blocks: ['10.56.0.0/26'] });
  const Name = { Address: db, Namespace: 'red', Network: 'default', Name: 'db', Declared: true };
  const Entries = [{ Topic: '', Key: 'n1', Peer }, { Topic: 'red', Key: 'n', Name }, ...endpoints];
  const Topics = ['', 'red'];
  return make(NetworkDelta, {
    Range: '10.56.0.0/24',
    Cursor: make(NetworkCursor, { Topics }),
    Reset: Topics,
    Entries,
  });
}

async function startNode(t: TestContext, { canAbort = true } = {}) {
  const host = await Machine.boot('node');
  t.after(() => host.off());
  const allocs = await Promise.all([bootWithSockets(t), bootWithSockets(t), bootWithSockets(t)]);
  const machine: NetworkHost = {
    ...networkHost,
    run: ({ file, args = [], ...rest }) =>
      networkHost.run({
        ...rest,
        file: 'nsenter',
        args: [`--net=/proc/${host.pid}/ns/net`, canAbort || !args.includes('ss') ? file : 'true', ...args],
      }),
    set: async (path, value) => void (await shellOn(host, `echo ${value} >${path}`)),
    exists: async (path) => (await shellOn(host, `[ -e ${path} ] && echo`)) !== '',
  };
  const records = allocs.map(({ path }, i): Partial<NetworkRecord> => {
    const cluster = { address: addressOf(i), namespace: 'red', isInternal: false, hasIpv6: false };
    return {
      allocId: cluster.address,
      cluster,
      ports: [],
      ready: true,
      namespace: { path, holder: null, hostname: '' },
    };
  });
  const warnings: string[] = [];
  const log = Object.assign(Object.create(nullLogger), { warn: (text: string) => warnings.push(text) });
  const startAgent = (): ClusterMember =>
    new ClusterMember(
      { directory: '/nonexistent', port: 4651, bridge: 'nomad' },
      {
        machine,
        log,
        clock: new VirtualClock(),
        nodeId: () => 'n1',
        privateKey: () => '',
        servers: async () => [],
        networks: () => records as NetworkRecord[],
        admit: async () => {},
        setZones: () => {},
      },
    );
  const member = startAgent();
  const follow = (instances: Instances, agent = member): Promise<void> => {
    agent.view.apply(deltaWith(instances));
    agent.isCurrent = true;
    return agent.sync();
  };
  await follow([ready, {}]);
  for (const [i, { path, run }] of allocs.entries()) {
    await member.host.connect(path, { address: addressOf(i), self: member.self ?? assert.fail() });
    await run(`serve('db${i}')`);
  }
  const gets = async (code: string, result: string): Promise<void> =>
    assert.equal(await allocs[0].run(code), result, code);
  /** Waits until a socket fails, without sending on it. */
  const ends = (name: string) => holds(`${name} ends`, () => gets(`${name}.errored?.code`, 'ECONNABORTED'));
  return {
    host,
    machine,
    allocs,
    member,
    warnings,
    startAgent,
    follow,
    gets,
    ends,
    flows: new HostFlows({ ...machine, log }),
  };
}

test(
  'a name without backends refuses, records no flow, and one UDP socket follows its backends',
  options,
  async (t) => {
    const { follow, gets, flows } = await startNode(t);
    await gets(`udpTo('${db}').then((s) => askUdp(udp = s))`, 'db1');
    await follow([{}, {}]);
    await gets('askUdp(udp)', 'ECONNREFUSED');
    for (const address of [db, '10.56.0.231']) await gets(`ask(open('${address}'))`, 'ECONNREFUSED');
    assert.deepEqual(await flows.list('10.56.0.0/24'), []);
    await follow([{}, ready]);
    await gets('askUdp(udp)', 'db2');
  },
);

test('idle connections end when their instance is superseded or gone, and no others', options, async (t) => {
  const { allocs, follow, gets, ends, startAgent, warnings } = await startNode(t);
  for (const code of [
    `named = open('${db}')`,
    `mapped = open('::ffff:${db}')`,
    `direct = open('${addressOf(1)}')`,
  ])
    await gets(`ask(${code})`, 'db1');
  await gets(`(unread = open('${db}').pause()).write('bye')`, 'true');
  const finished = async () => assert.match(await shellOn(allocs[0].machine, 'ss -tn'), /CLOSE-WAIT/);
  await holds('the reply is complete', finished);
  await follow([{}, ready]);
  await gets('ask(named)', 'db1');
  await gets(`ask(other = open('${db}'))`, 'db2');
  await follow([{ Superseded: ['db'] }, ready]);
  await ends('named');
  await ends('mapped');
  await gets('ask(direct)', 'db1');
  const restarted = startAgent();
  restarted.view.apply(deltaWith([undefined, ready]));
  await restarted.sync();
  assert.match(
    await shellOn(allocs[0].machine, 'ss -tn'),
    /ESTAB.*10.56.0.4:80/,
    'a stored view proves nothing',
  );
  await follow([undefined, ready], restarted);
  await ends('direct');
  await gets('ask(other)', 'db2');
  await finished();
  await gets('unread.toArray()', 'db1');
  assert.deepEqual(warnings, []);
});

test(
  "on a kernel that can't abort sockets, such a connection is reset by its next packet",
  options,
  async (t) => {
    const { follow, gets } = await startNode(t, { canAbort: false });
    for (const name of ['first', 'second']) await gets(`ask(${name} = open('${db}'))`, 'db1');
    await follow([{ Superseded: ['db'] }, {}]);
    await gets('ask(first)', 'ECONNRESET');
    await follow([{ Superseded: ['db'] }, ready]);
    await gets('ask(second)', 'ECONNRESET');
  },
);

test('a stream that an exited task could not finish is reset', options, async (t) => {
  const { allocs, gets, flows } = await startNode(t);
  await gets(`(slow = open('${db}').pause()).write('flood')`, 'true');
  await holds('the task has closed it', async () =>
    assert.match(await shellOn(allocs[1].machine, 'ss -tn'), /FIN-WAIT-1/),
  );
  await flows.abortUnfinished(allocs[1].path);
  await holds('it is reset', async () => assert.equal(await shellOn(allocs[0].machine, 'ss -Htn'), ''));
});

test('a restarted agent corrects its table in place, and resets no busy connection', options, async (t) => {
  const { host, follow, gets, startAgent } = await startNode(t);
  const restart = () => follow([ready, {}], startAgent());
  const listing = async () => (await shellOn(host, 'nft list table ip serai_cluster')).split('\n').sort();
  const handle = () => shellOn(host, 'nft -a list table ip serai_cluster | head -n 1');
  const before = [await handle(), await listing()];
  const leftovers = [
    'add chain ip serai_cluster old',
    'add map ip serai_cluster olds { type ipv4_addr : verdict; elements = { 10.56.0.9 : jump old }; }',
    'add element ip serai_cluster inbound { 10.56.0.9 : jump old }',
    'add element ip serai_cluster nodes { 10.56.0.9 }',
    'add rule ip serai_cluster forward ip saddr vmap @olds',
    'add chain ip serai_cluster input { policy drop; }',
  ];
  assert.equal(await shellOn(host, `nft '${leftovers.join('; ')}'`), '');
  await gets(`ask(busy = open('${db}').on('data', () => busy.write('x')))`, 'db1');
  for (let i = 0; i < 25; i++) await restart();
  await gets('busy.pause().errored?.code', 'undefined');
  assert.deepEqual([await handle(), await listing()], before);

  const input = 'chain ip serai_cluster input';
  const otherHook = `flush ${input}; delete ${input}; add ${input} { type filter hook input priority 5; }`;
  assert.equal(await shellOn(host, `nft '${otherHook}'`), '');
  await restart();
  assert.deepEqual(await listing(), before[1], "a table that can't be corrected is replaced");

  assert.equal(await shellOn(host, "nft 'add table ip serai_cluster { flags dormant; }'"), '');
  await restart();
  assert.deepEqual(await listing(), before[1], 'a table that was turned off is active again');
});

test('damaged rules, routes and links are repaired, and intact ones are left alone', options, async (t) => {
  const { host, member, warnings, gets } = await startNode(t);
  for (const damage of [
    'nft flush chain ip serai_cluster translate',
    'nft flush set ip serai_cluster sources',
    'ip route flush proto 213',
    'ip rule delete priority 95',
    'ip link set sra-0a380004 down',
    'ip link delete sra-0a380003',
  ]) {
    assert.equal(await shellOn(host, damage), '');
    await member.repair();
    await member.repair();
    assert.equal(warnings.splice(0).length, 1, damage);
    await gets(`ask(open('${db}'))`, 'db1');
  }
});

test(
  'unmarked packets of a confined task wait, also if earlier releases have left their routing rules',
  options,
  async (t) => {
    const { host, machine, follow, startAgent } = await startNode(t);
    const guest = make(Guest, { isConfined: true, sources: [{ task: 'app', uid: 65_534 }] });
    const hold = () => new GuestHost(machine).apply([guest], { range: '10.56.0.0/24', node: '10.56.0.1' });
    await hold();
    // If the dead end used ARP, a connection would now fail at once.
    await machine.set('/proc/sys/net/ipv4/neigh/sra-held/retrans_time_ms', '10');
    const unmark = 'nft flush chain ip serai_cluster output';
    const call = (seconds: number): string =>
      `printf bye | setpriv --reuid 65534 socat -t 60 - TCP:${addressOf(1)}:80,connect-timeout=${seconds}`;
    assert.match(await shellOn(host, `${unmark}; ${call(1)}`), /timed out/);
    const earlierRule = ['93 goto 96', '96 lookup main']
      .map((rule) => `ip rule add to 10.56.0.0/24 iif lo priority ${rule}`)
      .join('; ');
    assert.equal(await shellOn(host, `${earlierRule}; ${call(60)}`), 'db1');
    await follow([ready, {}], startAgent());
    await hold();
    assert.doesNotMatch(await shellOn(host, 'ip rule show'), /^9[36]:/m);
    assert.match(await shellOn(host, `${unmark}; ${call(1)}`), /timed out/);
  },
);
