// SPDX-License-Identifier: MPL-2.0
// Tests the text of the rules. Their effect on real packets is tested in test/integration/network.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nftChanges } from '../nft-table.ts';
import type { BridgeTraffic } from './bridge-traffic.ts';
import { hasRules, iptablesInput, leftoverRulesInput } from './iptables-rules.ts';
import { firewallTable, firewallTableName } from './nft-rules.ts';

const owner = '0123abcd';
const traffic: BridgeTraffic = {
  family: 'ipv4',
  owner,
  bridge: 'nomad',
  subnet: '172.26.64.0/20',
  published: [{ allocId: 'a1', hostAddress: '', hostPort: 8080, address: '172.26.64.2', port: 80 }],
  open: [{ address: '172.26.64.2', port: 80 }],
};
const ipv6: BridgeTraffic = { ...traffic, family: 'ipv6' };
const nftInput = (of: BridgeTraffic): string =>
  nftChanges(firewallTableName('ipv4', owner), undefined, firewallTable(of) ?? assert.fail());
const saved = (filter: readonly string[], nat: readonly string[]): string =>
  ['# x', '*filter', ':FORWARD DROP [1:2]', ...filter, 'COMMIT', '*nat', ...nat, 'COMMIT', ''].join('\n');

test("rules in the operator's chain are preserved and run before all accept rules", () => {
  const input = iptablesInput(saved([':NOMAD-ADMIN - [0:0]', '-A NOMAD-ADMIN -j DROP'], []), owner, traffic);
  assert.ok(!input.includes(':NOMAD-ADMIN'), 'declared again it would be emptied');
  const rules = input.split('\n').filter((line) => line.startsWith(`-A SERAI-FORWARD-${owner}`));
  assert.match(rules[0] ?? '', /--ctorigdst 127\.0\.0\.0\/8 -j DROP$/);
  assert.match(rules[1] ?? '', /-i nomad -j NOMAD-ADMIN$/);
  assert.match(input, new RegExp(`^-I FORWARD 1 -j SERAI-FORWARD-${owner}$`, 'm'));
});

test("jump rules into the agent's chains are added only once", () => {
  const jumps = [`-A FORWARD -j SERAI-FORWARD-${owner}`, `-A INPUT -j SERAI-INPUT-${owner}`];
  const local = '-m addrtype --dst-type LOCAL';
  const nat = [
    `-A PREROUTING ${local} -j SERAI-PORTS-${owner}`,
    `-A OUTPUT ${local} -j SERAI-PORTS-${owner}`,
    `-A POSTROUTING -j SERAI-MASQ-${owner}`,
  ];
  const input = iptablesInput(saved(jumps, nat), owner, traffic);
  assert.doesNotMatch(input, /^-[AI] (FORWARD|INPUT|PREROUTING|OUTPUT|POSTROUTING)/m);
});

test("the forward jump moves before a container engine's accept rules, but not before other rules", () => {
  const chain = `SERAI-FORWARD-${owner}`;
  const nat = [
    `-A PREROUTING -j SERAI-PORTS-${owner}`,
    `-A OUTPUT -j SERAI-PORTS-${owner}`,
    `-A POSTROUTING -j SERAI-MASQ-${owner}`,
  ];
  const rows = [
    ['-i docker0 ! -o docker0 -j ACCEPT', true],
    ['-i br-4fbcac2e13fd ! -o br-4fbcac2e13fd -j ACCEPT', true],
    ['-j DOCKER-FORWARD', true],
    ['-m comment --comment "netavark firewall plugin rules" -j NETAVARK_FORWARD', true],
    ['-j SERAI-FORWARD-ffffffff', false],
    ['-s 198.51.100.0/24 -j DROP', false],
  ] as const;
  for (const [rule, moves] of rows) {
    const ours = `-A FORWARD -j ${chain}`;
    const theirs = `-A FORWARD ${rule}`;
    const behind = saved([theirs, ours], nat);
    assert.equal(hasRules(behind, owner, ipv6), !moves, rule);
    const move = `-D FORWARD -j ${chain}\n-I FORWARD 1 -j ${chain}\n`;
    assert.equal(iptablesInput(behind, owner, traffic).includes(move), moves, rule);
    assert.ok(hasRules(saved([ours, theirs], nat), owner, ipv6), rule);
  }
});

test("Docker's user chain gets a jump too, once, and cleanup removes it", () => {
  const chain = `SERAI-FORWARD-${owner}`;
  const nat = [
    `-A PREROUTING -j SERAI-PORTS-${owner}`,
    `-A OUTPUT -j SERAI-PORTS-${owner}`,
    `-A POSTROUTING -j SERAI-MASQ-${owner}`,
  ];
  const declared = [':DOCKER-USER - [0:0]', `:${chain} - [0:0]`];
  const forward = `-A FORWARD -j ${chain}`;
  const fromDocker = `-A DOCKER-USER -j ${chain}`;
  const before = saved([...declared, forward], nat);
  const after = saved([...declared, forward, fromDocker], nat);
  assert.equal(hasRules(before, owner, ipv6), false);
  assert.ok(iptablesInput(before, owner, traffic).includes(`-I DOCKER-USER 1 -j ${chain}\n`));
  assert.equal(hasRules(after, owner, ipv6), true);
  assert.doesNotMatch(iptablesInput(after, owner, traffic), /DOCKER-USER/);
  assert.ok(iptablesInput(after, owner, undefined).includes(`-D DOCKER-USER -j ${chain}\n`));
  assert.equal(hasRules(saved([...declared, fromDocker], nat), owner, ipv6), false);
});

test("cleanup removes all of this agent's rules and none of another agent's or the operator's", () => {
  const filter = [
    ':NOMAD-ADMIN - [0:0]',
    `:SERAI-FORWARD-${owner} - [0:0]`,
    ':SERAI-FORWARD-ffffffff - [0:0]',
    `-A FORWARD -j SERAI-FORWARD-${owner}`,
    '-A FORWARD -j SERAI-FORWARD-ffffffff',
    `-A SERAI-FORWARD-${owner} -i nomad -j NOMAD-ADMIN`,
  ];
  const chain = `SERAI-FORWARD-${owner}`;
  const removal = ['*filter', `-D FORWARD -j ${chain}`, `-F ${chain}`, `-X ${chain}`];
  const input = iptablesInput(saved(filter, []), owner, undefined);
  assert.equal(input, [...removal, '-X NOMAD-ADMIN', 'COMMIT', ''].join('\n'));
  const shared = saved([...filter, '-A SERAI-FORWARD-ffffffff -i nomad -j NOMAD-ADMIN'], []);
  assert.equal(iptablesInput(shared, owner, undefined), [...removal, 'COMMIT', ''].join('\n'));
  assert.equal(iptablesInput(saved([], []), owner, undefined), '');
});

test('rules that a plugin can no longer find are located by the ID in their comment', () => {
  const comment = '-m comment --comment "name: \\"lan\\" id: \\"a1\\""';
  const nat = [
    ':CNI-5e0a - [0:0]',
    `-A POSTROUTING -s 192.0.2.4/32 ${comment} -j CNI-5e0a`,
    `-A CNI-5e0a -d 192.0.2.0/24 ${comment} -j ACCEPT`,
    '-A POSTROUTING -s 192.0.2.5/32 -m comment --comment "name: \\"lan\\" id: \\"a2\\"" -j CNI-77',
  ];
  assert.equal(
    leftoverRulesInput(saved([], nat), 'a1'),
    `*nat\n-D POSTROUTING -s 192.0.2.4/32 ${comment} -j CNI-5e0a\n-F CNI-5e0a\n-X CNI-5e0a\nCOMMIT\n`,
  );
  assert.equal(leftoverRulesInput(saved([], nat), 'a3'), '');
});

test('with nft the agent owns its table and replaces it atomically', () => {
  const text = nftInput(traffic);
  assert.match(
    text,
    new RegExp(`^add table ip serai_${owner}\ndelete table ip serai_${owner}\nadd table ip serai_${owner}\n`),
  );
  assert.match(text, /^add rule ip serai_\w+ ports tcp dport 8080 dnat to 172\.26\.64\.2:80 comment "a1"$/m);
  assert.equal(firewallTable(), undefined);
});

test('a port with a protocol is forwarded and opened only for that protocol', () => {
  const only = <T>(ports: readonly T[]): T[] => ports.map((port) => ({ ...port, protocol: 'udp' }));
  const udp = { ...traffic, published: only(traffic.published), open: only(traffic.open) };
  for (const rules of [iptablesInput('', owner, udp), nftInput(udp)])
    assert.deepEqual([rules.match(/udp/g)?.length, rules.includes('tcp')], [2, false]);
});
