// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AllocatedPortMapping, make } from '@serai/api';
import { nullLogger, seededRandom } from '#base';
import type { NetworkNamespaceManager } from '#drivers';
import { FakeNetworkMachine } from '#testing';
import { AllocNetworks, type NetworkRequest } from './alloc-networks.ts';

const web = '11111111-1111-4111-8111-111111111111';
const other = '22222222-2222-4222-8222-222222222222';

async function setUp(t: TestContext, maker?: NetworkNamespaceManager) {
  const stateDir = await mkdtemp(join(tmpdir(), 'serai-networks-'));
  t.after(() => rm(stateDir, { recursive: true, force: true }));
  const machine = await FakeNetworkMachine.create(t);
  let life = 0;
  const agent = async (): Promise<AllocNetworks> => {
    const networks = new AllocNetworks(
      {
        stateDir,
        cniPath: machine.cniPath,
        cniConfigDir: stateDir,
        bridge: { name: 'nomad', subnet: '172.26.64.0/20', subnetIpv6: '', hairpinMode: false },
        publishEverywhere: false,
      },
      { machine, random: seededRandom(++life), log: nullLogger, makerOf: () => maker },
    );
    await networks.load();
    return networks;
  };
  const left = async () => ({
    namespaces: [...machine.namespaces],
    leases: [...machine.leases],
    rules: machine.rules,
    records: await readdir(join(stateDir, 'networks')).catch(() => []),
  });
  return { machine, stateDir, agent, left };
}

const nothing = { namespaces: [], leases: [], rules: '', records: [] };

const request = (overrides: Partial<NetworkRequest> = {}): NetworkRequest => ({
  allocId: web,
  mode: 'bridge',
  driver: null,
  hostname: 'web',
  dns: null,
  hosts: [],
  ports: [make(AllocatedPortMapping, { Label: 'http', Value: 8080, To: 80, HostIP: '192.0.2.1' })],
  servicePorts: [],
  args: {},
  ...overrides,
});

test('setup creates a namespace, address, port mappings and name resolution files, and teardown removes them', async (t) => {
  const { machine, agent, left } = await setUp(t);
  const networks = await agent();
  const { namespace, status, files } = await networks.setUp(request());
  assert.match(namespace?.path ?? '', new RegExp(`^/run/netns/serai-${web}-[0-9a-f]{4}$`));
  assert.deepEqual(status, { InterfaceName: 'eth0', Address: '172.26.64.2', DNS: null });
  assert.match(machine.rules, /ip daddr 192\.0\.2\.1 tcp dport 8080 dnat to 172\.26\.64\.2:80 /);
  assert.match(readFileSync(files.hosts ?? '', 'utf8'), /^172\.26\.64\.2 web$/m);
  assert.equal(readFileSync(files.resolvConf ?? '', 'utf8'), 'nameserver 192.0.2.53\n');
  await networks.takeDown(web);
  assert.deepEqual(await left(), nothing);
  assert.equal(networks.find(web), undefined);
});

test('a restarted agent restores the network and tears it down with the saved plugin results', async (t) => {
  const { machine, agent, left } = await setUp(t);
  const before = await (await agent()).setUp(request());
  const networks = await agent();
  const after = await networks.setUp(request());
  assert.deepEqual(after.namespace, before.namespace);
  assert.deepEqual(
    machine.calls.map(({ command }) => command),
    ['ADD', 'CHECK'],
  );
  await networks.takeDown(web);
  const last = machine.calls.at(-1);
  assert.equal(last?.command, 'DEL');
  assert.ok(last?.config['prevResult']);
  assert.deepEqual(await left(), nothing);
});

test('after a reboot the network is recreated and its old address is released', async (t) => {
  const { machine, agent } = await setUp(t);
  const before = await (await agent()).setUp(request());
  machine.reboot();
  const after = await (await agent()).setUp(request());
  assert.notEqual(
    after.namespace?.path,
    before.namespace?.path,
    'what was in the old one is not taken for its own',
  );
  assert.deepEqual([...machine.leases], [[web, after.status?.Address]]);
  assert.deepEqual([...machine.namespaces], [after.namespace?.path]);
});

test('leases that another program removed are restored before an address is assigned or checked', async (t) => {
  const { machine, agent, left } = await setUp(t);
  const networks = await agent();
  const { status } = await networks.setUp(request());
  machine.leases.clear();
  await networks.setUp(request({ allocId: other, ports: [] }));
  assert.equal(machine.leases.get(web), status?.Address);
  machine.leases.clear();
  const next = await agent();
  await next.setUp(request());
  assert.equal(machine.leases.get(web), status?.Address);
  await next.sweep(() => false);
  assert.deepEqual(await left(), nothing);
});

test('a network whose interface is missing from its namespace is recreated', async (t) => {
  const { machine, agent } = await setUp(t);
  const before = await (await agent()).setUp(request());
  machine.answers.set('CHECK bridge', { exitCode: 1, stdout: '{"code":100,"msg":"no eth0"}', stderr: '' });
  const after = await (await agent()).setUp(request());
  assert.notEqual(after.namespace?.path, before.namespace?.path);
});

test('at startup an agent cleans up the networks of removed allocations and keeps those of running ones', async (t) => {
  const { machine, agent, left } = await setUp(t);
  const first = await agent();
  await first.setUp(request());
  const kept = await first.setUp(request({ allocId: other, ports: [] }));
  const next = await agent();
  await next.sweep((allocId) => allocId === other);
  const { rules, ...rest } = await left();
  assert.deepEqual(rest, {
    namespaces: [kept.namespace?.path],
    leases: [[other, kept.status?.Address]],
    records: [other],
  });
  assert.ok(!rules.includes(web));
  await writeFile(join(machine.cniPath, 'x'), '');
  await next.sweep(() => false);
  assert.deepEqual(await left(), nothing);
});

test('rules that another program removed are restored, and no rules exist without allocations', async (t) => {
  const { machine, agent } = await setUp(t);
  const networks = await agent();
  await networks.firewall.repair();
  assert.equal(machine.rules, '');
  await networks.setUp(request());
  const before = machine.rules;
  machine.rules = 'table ip firewalld';
  await networks.firewall.repair();
  assert.equal(machine.rules, before);
});

test('a record that a crash corrupted still releases its address', async (t) => {
  const { stateDir, agent, left } = await setUp(t);
  await (await agent()).setUp(request());
  await writeFile(join(stateDir, 'networks', web, 'network.json'), '{"allo');
  await (await agent()).sweep(() => false);
  const { leases, records } = await left();
  assert.deepEqual({ leases, records }, { leases: [], records: [] });
});

test("a partially failed setup is cleaned up and reports the plugin's error", async (t) => {
  const { machine, agent, left } = await setUp(t);
  const networks = await agent();
  const said = { code: 11, msg: 'no IP addresses available', details: 'in range 172.26.64.0/20' };
  machine.answers.set('ADD bridge', { exitCode: 1, stdout: JSON.stringify(said), stderr: '' });
  await assert.rejects(networks.setUp(request()), {
    code: 'unavailable',
    message:
      'CNI plugin "bridge" of network "nomad" failed: no IP addresses available: in range 172.26.64.0/20',
  });
  assert.deepEqual(await left(), nothing);
  machine.answers.clear();
  await networks.setUp(request());
});

test('a failed teardown is retried after an agent restart', async (t) => {
  const { machine, agent, left } = await setUp(t);
  const networks = await agent();
  await networks.setUp(request());
  machine.answers.set('DEL bridge', { exitCode: 1, stdout: '', stderr: 'panic: no' });
  await networks.takeDown(web);
  assert.deepEqual((await left()).records, [web]);
  machine.answers.clear();
  await (await agent()).sweep(() => false);
  assert.deepEqual(await left(), nothing);
});

test('a driver that must own the namespace creates and destroys it, even if its creation was not recorded', async (t) => {
  const made: string[] = [];
  const maker: NetworkNamespaceManager = {
    mayAdopt: false,
    adopt: async () => null,
    create: async ({ allocId, hostname }) => {
      made.push(`create ${allocId.slice(0, 1)}`);
      machine.namespaces.add('/run/docker/netns/1');
      return { path: '/run/docker/netns/1', holder: 'c1', hostname };
    },
    destroy: async (allocId, namespace) => {
      made.push(`destroy ${allocId.slice(0, 1)} ${namespace?.holder}`);
      machine.namespaces.clear();
    },
  };
  const { machine, stateDir, agent, left } = await setUp(t, maker);
  const networks = await agent();
  const { namespace } = await networks.setUp(request({ driver: 'docker' }));
  assert.equal(namespace?.holder, 'c1');
  assert.equal(machine.calls[0]?.namespace, '/run/docker/netns/1');
  await networks.takeDown(web);
  assert.deepEqual(await left(), nothing);
  assert.deepEqual(made, ['create 1', 'destroy 1 c1']);
  assert.ok(!existsSync(join(stateDir, 'networks', web)));
});

test("a driver adopts the agent's namespace if it can, and otherwise creates its own", async (t) => {
  let adopts = true;
  const asked: string[] = [];
  const maker: NetworkNamespaceManager = {
    mayAdopt: true,
    adopt: async ({ hostname, path }) => {
      asked.push(`adopt ${machine.namespaces.has(path)}`);
      return adopts ? { path, holder: 'c1', hostname } : null;
    },
    create: async ({ hostname }) => {
      machine.namespaces.add('/run/docker/netns/1');
      return { path: '/run/docker/netns/1', holder: 'c2', hostname };
    },
    destroy: async (_, namespace) => {
      asked.push(`destroy ${namespace?.holder}`);
      machine.namespaces.delete('/run/docker/netns/1');
    },
  };
  const { machine, agent, left } = await setUp(t, maker);
  const networks = await agent();
  const { namespace } = await networks.setUp(request({ driver: 'docker' }));
  assert.match(namespace?.path ?? '', /^\/run\/netns\/serai-/);
  assert.equal(namespace?.holder, 'c1');
  await networks.takeDown(web);
  assert.deepEqual(await left(), nothing);
  adopts = false;
  const own = await networks.setUp(request({ driver: 'docker' }));
  assert.equal(own.namespace?.holder, 'c2');
  assert.deepEqual([...machine.namespaces], ['/run/docker/netns/1']);
  assert.deepEqual([...machine.leases], [[web, own.status?.Address]]);
  await networks.takeDown(web);
  assert.deepEqual(await left(), nothing);
  assert.deepEqual(asked, ['adopt true', 'destroy c1', 'adopt true', 'destroy null', 'destroy c2']);
});

test('mode none gets only a hostname and loopback, and mode host can have its own DNS servers', async (t) => {
  const { machine, agent } = await setUp(t);
  const networks = await agent();
  const none = await networks.setUp(request({ mode: 'none', ports: [] }));
  assert.equal(none.status, null);
  assert.match(readFileSync(none.files.hosts ?? '', 'utf8'), /^127\.0\.1\.1 web$/m);
  const dns = { Servers: ['192.0.2.9'], Searches: null, Options: null };
  const host = await networks.setUp(request({ allocId: other, mode: 'host', dns, ports: [] }));
  assert.equal(host.namespace, null);
  assert.equal(host.files.hosts, null);
  assert.equal(readFileSync(host.files.resolvConf ?? '', 'utf8'), 'nameserver 192.0.2.9\n');
  assert.deepEqual(machine.calls, []);
});

test('a custom CNI network runs its plugins in order with their capabilities, and in reverse on teardown', async (t) => {
  const { machine, stateDir, agent } = await setUp(t);
  const lan = {
    cniVersion: '1.0.0',
    name: 'lan',
    plugins: [{ type: 'macvlan' }, { type: 'tuning', capabilities: { portMappings: true, mac: true } }],
  };
  await writeFile(join(stateDir, 'lan.conflist'), JSON.stringify(lan));
  const networks = await agent();
  await networks.setUp(request({ mode: 'cni/lan', args: { IP: '192.0.2.7' } }));
  const tuning = machine.calls[1]?.config;
  assert.deepEqual(tuning?.['runtimeConfig'], {
    portMappings: ['tcp', 'udp'].map((protocol) => ({
      hostPort: 8080,
      containerPort: 80,
      protocol,
      hostIP: '192.0.2.1',
    })),
  });
  assert.ok(!('capabilities' in (tuning ?? {})));
  await networks.takeDown(web);
  assert.deepEqual(
    machine.calls.map(({ command, plugin }) => `${command} ${plugin}`),
    ['ADD macvlan', 'ADD tuning', 'DEL tuning', 'DEL macvlan'],
  );
  await assert.rejects(networks.setUp(request({ mode: 'cni/wan' })), /describes a CNI network "wan"/);
});

test('forwarding is turned on again while a bridge network needs it, and a failure names the setting', async (t) => {
  const { machine, agent } = await setUp(t);
  const networks = await agent();
  const path = '/proc/sys/net/ipv4/ip_forward';
  machine.files.set(path, '0\n');
  const set = t.mock.method(machine, 'set');
  await networks.firewall.repairForwarding();
  assert.equal(set.mock.callCount(), 0);
  await networks.setUp(request());
  assert.equal(await networks.firewall.repairForwarding(), undefined);
  assert.deepEqual(set.mock.calls.at(-1)?.arguments, [path, '1']);
  set.mock.mockImplementation(() => Promise.reject(new Error('read-only')));
  assert.equal(
    await networks.firewall.repairForwarding(),
    "net.ipv4.ip_forward can't be set to 1: read-only",
  );
});
