// SPDX-License-Identifier: MPL-2.0
// The firewall's part is tested against real firewalls in test/integration/network.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { installAdvice } from '#base';
import { checkHost } from './check.ts';
import { type HostAccess, HostFactReader, type HostFacts } from './facts.ts';
import type { FirewallFacts } from './firewall.ts';

const healthy: HostFacts = {
  osRelease: 'ID=debian\n',
  isRoot: true,
  controllers: ['cpu', 'memory', 'pids'],
  isSelinuxEnforcing: false,
  deniesUserNamespaces: false,
  programs: {
    runc: '',
    ip: '',
    nsenter: '',
    unshare: '',
    setpriv: '',
    iptables: '1.8.11',
    conntrack: '',
    ss: '',
    nft: '1.1.3',
    wg: '',
    restic: '0.14.0',
  },
  hasCniPlugins: true,
  services: ['systemd-timesyncd'],
};
const noFirewall: FirewallFacts = {
  listing: undefined,
  expected: { ingress: [80, 443], cluster: { tcp: [4647, [20_000, 32_000]], udp: [4648] } },
  published: [],
  allowFrom: undefined,
};
const check = (host: Partial<HostFacts>, firewall: Partial<FirewallFacts> = {}) =>
  checkHost({ ...healthy, ...host }, { ...noFirewall, ...firewall });

test('a healthy host has nothing to report', () => {
  assert.deepEqual(check({}), { conditions: [], notes: [] });
});

test('each problem becomes a condition that names its fix', () => {
  const { nft: _, ...withoutNft } = healthy.programs;
  const rows: [Partial<HostFacts>, RegExp][] = [
    [{ controllers: ['cpu', 'pids'] }, /^protection memory limits are not enforced.* cgroup_enable=memory /],
    [{ lacksLauncher: true }, /^protection .*secret variables.*secrets\//],
    [{ deniesUserNamespaces: true }, /^operation .*AppArmor.*serai\.apparmor/],
    [{ programs: { ...healthy.programs, nft: '0.9.0' } }, /^operation nft 0\.9\.0 is too old/],
    [{ services: ['ssh'] }, /^operation no service synchronizes the clock.*apt install chrony/],
    [
      { services: ['chronyd', 'firewalld'], programs: withoutNft },
      /^operation firewalld .*apt install nftables/,
    ],
  ];
  for (const [host, expected] of rows) {
    const found = check(host).conditions.map(({ kind, what, fix }) => `${kind} ${what} ${fix}`);
    assert.equal(found.length, 1);
    assert.match(found[0] ?? '', expected);
  }
  assert.deepEqual(
    check({ controllers: [] }, { published: undefined }).conditions,
    [],
    'a server needs none',
  );
});

test('servers need restic too, in a supported version', () => {
  const { restic: _, ...programs } = healthy.programs;
  const onServer = { published: undefined };
  assert.deepEqual(check({ programs }, onServer), {
    conditions: [],
    notes: [['For backups', installAdvice.restic]],
  });
  const old = check({ programs: { ...programs, restic: '0.9.6', nft: '0.9.0' } }, onServer);
  assert.deepEqual(
    old.conditions.map(({ what }) => what),
    ['restic 0.9.6 is too old for backups'],
  );
  assert.match(old.conditions[0]?.fix ?? '', /restic 0\.14\.0 or later from https:/);
});

test('a tunnel that does not open is only a note, since one machine needs none', () => {
  assert.deepEqual(check({ tunnelProblem: 'it is denied' }), {
    conditions: [],
    notes: [['Tunnel', "tasks in cluster mode can't reach other machines, because it is denied"]],
  });
});

test("all missing packages are in one command, by the distribution's names", () => {
  const programs = { nsenter: '', unshare: '', setpriv: '', nft: '1.0.9', wg: '', restic: '' };
  const commands = ['ID=ubuntu\nID_LIKE=debian', 'ID="rocky"\nID_LIKE="rhel centos fedora"', 'ID=other'].map(
    (osRelease) => check({ osRelease, programs }).notes.map(([, text]) => text.split(': ')[1]),
  );
  assert.deepEqual(commands, [
    ['apt install runc iproute2 conntrack'],
    ['dnf install runc iproute conntrack-tools'],
    ['install the packages runc iproute2 conntrack'],
  ]);
});

test("a rule that trusts a network opens the cluster's ports, but not those of the ingress", () => {
  const withRules = (...rules: string[]) => {
    const lines = [':INPUT DROP [0:0]', ':ufw-user-input - [0:0]', '-A INPUT -j ufw-user-input', ...rules];
    const iptables = ['*filter', ...lines, 'COMMIT'].join('\n');
    const { conditions, notes } = check({}, { listing: { iptables, nft: undefined } });
    return [conditions[0]?.fix, new Map(notes).get('Cluster ports')?.split(': ')[1]];
  };
  assert.deepEqual(withRules('-A ufw-user-input -i lo -j ACCEPT'), [
    'ufw allow 80,443/tcp',
    'ufw allow proto tcp from <network> to any port 4647,20000:32000; ufw allow proto udp from <network> to any port 4648',
  ]);
  assert.deepEqual(
    withRules(
      '-A ufw-user-input -s 10.0.0.0/8 -j ACCEPT',
      '-A ufw-user-input -p tcp -m tcp --dport 80 -j ACCEPT',
    ),
    ['ufw allow 443/tcp', undefined],
  );
});

test('a published port is reported if ufw denies it, by default or by a rule', () => {
  const exposed = (policy: string, allowFrom?: string[]): string | undefined => {
    const lines = [`:INPUT ${policy} [0:0]`, ':ufw-user-input - [0:0]', '-A INPUT -j ufw-user-input'];
    const rule = '-A ufw-user-input -p tcp -m tcp --dport 6379 -j DROP';
    const listing = { iptables: ['*filter', ...lines, rule, 'COMMIT'].join('\n'), nft: undefined };
    const { conditions } = check({}, { listing, published: [6379, 8080], allowFrom });
    return conditions.find(({ id }) => id === 'published-ports')?.what;
  };
  assert.match(exposed('DROP') ?? '', /ports 6379, 8080 in spite of ufw/);
  assert.match(exposed('ACCEPT') ?? '', /port 6379 in spite of ufw/);
  assert.equal(exposed('DROP', ['10.0.0.0/24']), undefined);
});

test('facts come from files, and a program is asked for its version only once', async () => {
  const files: Readonly<Record<string, string>> = {
    '/proc/self/mountinfo': '30 23 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n',
    '/sys/fs/cgroup/cgroup.controllers': 'cpuset cpu io pids\n',
    '/sys/fs/selinux/enforce': '1',
  };
  let runs = 0;
  const host: HostAccess = {
    isRoot: true,
    read: async (path) => files[path],
    list: async () => ['invocation:chrony.service', 'invocation:tmp.mount'],
    hasCommand: async (name) => name === 'nft',
    run: async () => ({ exitCode: 0, stdout: `nftables v1.0.${6 + runs++} (Lester Gooch #5)`, stderr: '' }),
  };
  const reader = new HostFactReader({ cniPath: '' }, host);
  await reader.read();
  const { controllers, isSelinuxEnforcing, programs, services } = await reader.read();
  assert.deepEqual(
    [controllers, isSelinuxEnforcing, programs, services, runs],
    [['cpuset', 'cpu', 'io', 'pids'], true, { nft: '1.0.6' }, ['chrony'], 1],
  );
});
