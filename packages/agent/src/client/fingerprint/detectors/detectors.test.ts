// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseOsRelease } from '#host';
import { FakeHost } from '#testing';
import { type ClientOptions, clientDefaults } from '../../options.ts';
import { type Fingerprint, mergeFingerprints } from '../fingerprinter.ts';
import { parseCoreList, parseCpuInfo, reservableCores } from './cpu.ts';
import { fingerprinters } from './list.ts';
import { inCidr } from './network.ts';

async function detect(host = new FakeHost(), overrides: Partial<ClientOptions> = {}): Promise<Fingerprint> {
  const options = { ...clientDefaults, version: '1.2.3', stateDir: '/s', allocDir: '/a', ...overrides };
  return mergeFingerprints(await Promise.all(fingerprinters.map((item) => item.detect({ host, options }))));
}
async function attributes(host?: FakeHost, overrides?: Partial<ClientOptions>) {
  return (await detect(host, overrides)).attributes ?? {};
}

test('a typical machine has the attributes that job files use', async () => {
  const found = await detect(new FakeHost(), { httpAddr: '192.0.2.2:4646' });
  const expected = {
    'kernel.name': 'linux',
    'kernel.version': '6.1.0',
    'kernel.arch': 'x86_64',
    'os.name': 'debian',
    'os.version': '12.11',
    'unique.hostname': 'box',
    'cpu.arch': 'amd64',
    'cpu.numcores': '2',
    'cpu.frequency': '2600',
    'cpu.totalcompute': '5200',
    'cpu.reservablecores': '2',
    'cpu.modelname': 'Some CPU',
    'memory.totalbytes': '25769803776',
    'unique.storage.volume': '/dev/vda',
    'unique.storage.bytestotal': '107374182400',
    'unique.storage.bytesfree': '53687091200',
    'unique.network.ip-address': '192.0.2.2',
    'nomad.version': '1.11.3',
    'nomad.advertise.address': '192.0.2.2:4646',
    'unique.advertise.address': '192.0.2.2:4646',
    'plugins.secrets.nomad.version': '1.0.0',
    'plugins.secrets.vault.version': '1.0.0',
    'serai.version': '1.2.3',
    // Servers of 0.6.0 read these.
    'serai.rolling_restart': 'true',
    'serai.releases': 'true',
    'serai.volume_seeds': 'true',
    'serai.volume_seed_modes': 'true',
    'serai.handover': 'true',
    'serai.image_platform': 'linux/amd64',
  };
  for (const [name, value] of Object.entries(expected)) assert.equal(found.attributes?.[name], value, name);
  assert.match(found.attributes?.['os.signals'] ?? '', /SIGINT,.*SIGTERM/);
  assert.deepEqual(found.cpu, { totalMhz: 5200, cores: 2, reservable: [0, 1] });
  assert.equal(found.memoryMb, 24_576);
});

test('disk capacity is the size of the file system, however much of it is in use', async () => {
  // Half of the fake host's 100 GiB is free.
  assert.equal((await detect()).diskMb, 102_400);
  assert.equal((await detect(new FakeHost(), { diskTotalMb: 80_000 })).diskMb, 80_000);
});

test('a machine on which nothing can be detected is still a node', async () => {
  const host = new FakeHost();
  host.files.clear();
  host.nics = [];
  const found = await detect(host);
  assert.equal(found.cpu?.cores, 1);
  assert.equal(found.cpu?.totalMhz, 1000);
  assert.equal(found.memoryMb, undefined);
  assert.equal(found.attributes?.['os.name'], 'linux');
  assert.deepEqual(found.nodeNetworks ?? [], []);
});

test('configuration overrides what was detected', async () => {
  const found = await detect(new FakeHost(), {
    cpuTotalComputeMhz: 9000,
    memoryTotalMb: 100,
    diskTotalMb: 1000,
    diskFreeMb: 500,
    reservableCores: [1],
  });
  assert.equal(found.cpu?.totalMhz, 9000);
  assert.deepEqual(found.cpu?.reservable, [1]);
  assert.equal(found.memoryMb, 100);
  assert.equal(found.diskMb, 500);
  assert.equal(found.attributes?.['unique.storage.bytestotal'], String(1000 * 1024 * 1024));
});

test('the CPU frequency comes from sysfs before cpuinfo, preferring the base frequency to turbo', async () => {
  const host = new FakeHost();
  host.files.set('/sys/devices/system/cpu/cpu0/cpufreq/cpuinfo_max_freq', '4000000\n');
  assert.equal((await attributes(host))['cpu.frequency'], '4000');
  host.files.set('/sys/devices/system/cpu/cpu0/cpufreq/base_frequency', '3000000\n');
  assert.equal((await attributes(host))['cpu.frequency'], '3000');
});

test('usable cores are the online cores minus those reserved for the host', () => {
  assert.deepEqual(reservableCores([0, 1, 2, 3], null, [0]), [1, 2, 3]);
  assert.deepEqual(reservableCores([0, 1, 2, 3], [1, 2, 9], [2]), [1]);
  assert.deepEqual(parseCoreList('0-2,8\n'), [0, 1, 2, 8]);
  for (const bad of ['', 'x', '3-1', '0-4000000000', '1,,2']) assert.deepEqual(parseCoreList(bad), []);
  assert.deepEqual(parseCpuInfo('nonsense'), { ids: [], mhz: 0, model: '' });
});

test('the node address comes from the configured interface, loopback in dev mode, or link-local as a fallback', async () => {
  const ip = async (overrides: Partial<ClientOptions>, host = new FakeHost()) =>
    (await attributes(host, overrides))['unique.network.ip-address'];
  assert.equal(await ip({ devMode: true }), '127.0.0.1');
  assert.equal(await ip({ networkInterface: 'lo' }), '127.0.0.1');
  assert.equal(await ip({ networkInterface: 'nope' }), undefined);
  const linkLocal = new FakeHost();
  linkLocal.nics = linkLocal.nics.filter((nic) => nic.address.startsWith('fe80') || nic.internal);
  assert.equal(await ip({}, linkLocal), 'fe80::1');
  assert.equal(
    await ip({ options: { 'fingerprint.network.disallow_link_local': 'true' } }, linkLocal),
    undefined,
  );
});

test('host networks name their addresses, and the speed comes from the interface', async () => {
  const host = new FakeHost();
  host.nics.push({
    interface: 'eth1',
    address: '10.1.0.5',
    prefix: 16,
    family: 'ipv4',
    mac: '02:00:00:00:00:02',
    internal: false,
  });
  host.files.set('/sys/class/net/eth1/speed', '10000\n');
  const { nodeNetworks, networks } = await detect(host, {
    hostNetworks: {
      private: { cidr: '10.0.0.0/8', interface: '', reservedPorts: '22,80' },
      by_name: { cidr: '', interface: 'eth1', reservedPorts: '' },
    },
  });
  assert.equal(nodeNetworks?.[0]?.Device, 'eth0', 'the main one first');
  assert.deepEqual(
    nodeNetworks?.map((net) => [net.Device, net.Speed, net.Addresses?.map((a) => `${a.Alias}=${a.Address}`)]),
    [
      ['eth0', 1000, ['default=192.0.2.2']],
      ['eth1', 10_000, ['private=10.1.0.5', 'by_name=10.1.0.5']],
    ],
  );
  assert.equal(nodeNetworks?.[1]?.Addresses?.[0]?.ReservedPorts, '22,80');
  assert.deepEqual(
    networks?.map((net) => [net.Device, net.CIDR]),
    [['eth0', '192.0.2.2/32']],
  );
});

test('CIDR matching supports IPv4 and IPv6', () => {
  assert.ok(inCidr('10.1.2.3', '10.0.0.0/8'));
  assert.ok(!inCidr('11.1.2.3', '10.0.0.0/8'));
  assert.ok(inCidr('fd00::5', 'fd00::/8'));
  assert.ok(inCidr('10.0.0.1', '10.0.0.1'));
  for (const bad of ['', '10.0.0.0/33', '10.0.0.0/x', 'fd00::/8', '/8'])
    assert.ok(!inCidr('10.0.0.1', bad), bad);
});

test('cgroups v2 is detected only with the controllers needed to limit tasks', async () => {
  const host = new FakeHost();
  const v1 = '32 31 0:29 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n';
  const v2 = '41 31 0:38 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n';
  host.files.set('/proc/self/mountinfo', v1 + v2);
  host.files.set('/sys/fs/cgroup/unified/cgroup.controllers', 'hugetlb\n');
  const hybrid = await detect(host);
  assert.equal(hybrid.attributes?.['unique.cgroup.mountpoint'], '/sys/fs/cgroup/cpu');
  assert.equal(hybrid.attributes?.['os.cgroups.version'], '1');
  assert.equal(hybrid.cgroupParent, 'serai.slice');
  host.files.set('/sys/fs/cgroup/unified/cgroup.controllers', 'cpuset cpu io memory pids\n');
  const unified = await detect(host, { cgroupParent: 'mine.slice' });
  assert.equal(unified.attributes?.['os.cgroups.version'], '2');
  assert.equal(unified.cgroupParent, 'mine.slice');
});

test('os-release is parsed with quotes, comments and escapes', () => {
  const release = parseOsRelease('# no\nID="my os"\nVERSION_ID=\'3\'\nNAME="a \\"b\\""\nbroken\n');
  assert.deepEqual(
    [...release],
    [
      ['ID', 'my os'],
      ['VERSION_ID', '3'],
      ['NAME', 'a "b"'],
    ],
  );
});
