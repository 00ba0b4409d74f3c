// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { admitsStrangers, portVerdicts } from './port-verdict.ts';

const saved = (policy: string, rules: readonly string[]): string =>
  ['*filter', `:INPUT ${policy} [0:0]`, ...rules.map((rule) => `-A INPUT ${rule}`), 'COMMIT'].join('\n');

function decisions(policy: string, ...rules: readonly string[]): string {
  const verdict = portVerdicts(
    { iptables: saved(policy, rules), nft: '' },
    'ipv4',
  )({ port: 80, protocol: 'tcp' });
  const texts = verdict?.rules.map(
    ({ network, interfaceName, isAccepted }) =>
      `${isAccepted ? '+' : '-'}${network ?? interfaceName ?? 'all'}`,
  );
  return texts?.join(' ') ?? 'open';
}

const http = '-p tcp -m tcp --dport 80';

test("a published port gets the firewall's rules for its number and protocol, in order", () => {
  assert.equal(decisions('ACCEPT'), 'open');
  assert.equal(decisions('DROP', `${http} -j ACCEPT`), 'open');
  assert.equal(decisions('DROP', '-p udp -m udp --dport 80 -j ACCEPT', '-i lo -j ACCEPT'), '-all');
  assert.equal(decisions('ACCEPT', `${http} -j REJECT`), '-all');
  assert.equal(decisions('DROP', '-s 192.0.2.7/32 -j DROP', `${http} -j ACCEPT`), '-192.0.2.7/32 +all');
  assert.equal(
    decisions('DROP', '-i tailscale+ -j ACCEPT', `-s 10.0.0.0/8 ${http} -j ACCEPT`),
    '+tailscale* +10.0.0.0/8 -all',
  );
});

test('a rule that is not understood opens nothing', () => {
  assert.equal(decisions('DROP', `${http} -m set --match-set friends src -j ACCEPT`), '-all');
  assert.equal(decisions('ACCEPT', `! -s 10.0.0.0/8 ${http} -j DROP`), '-all');
  assert.equal(decisions('ACCEPT', '! -i eth1 -j DROP'), '-all');
  assert.equal(decisions('ACCEPT', '-m conntrack --ctstate INVALID -j DROP'), 'open');
});

test("fail2ban's bans and rate limits leave a port open", () => {
  assert.equal(decisions('ACCEPT', `${http} -m set --match-set f2b-nginx src -j REJECT`), 'open');
  assert.equal(decisions('ACCEPT', `${http} -m connlimit --connlimit-above 50 -j DROP`), 'open');
  const bans = (source: string): string => `table inet f2b-table { # handle 1
\tchain f2b-chain { # handle 2
\t\ttype filter hook input priority filter - 1; policy accept;
\t\ttcp dport { 80, 443 } ip saddr ${source} reject with icmp port-unreachable # handle 3
\t}
}
`;
  const iptables = saved('DROP', ['-s 192.0.2.9/32 -j DROP', `${http} -j ACCEPT`]);
  const rules = (nft: string) =>
    portVerdicts({ iptables, nft }, 'ipv4')({ port: 80, protocol: 'tcp' })?.rules;
  const own = [{ network: '192.0.2.9/32', isAccepted: false }, { isAccepted: true }];
  assert.deepEqual(rules(bans('@addr-set-nginx')), own);
  assert.deepEqual(rules(bans('192.0.2.8')), [{ network: '192.0.2.8', isAccepted: false }, ...own]);
});

test("a rule for a VPN's interface does not open a port to the internet", () => {
  const iptables = saved('DROP', ['-i tailscale0 -j ACCEPT']);
  const verdict = portVerdicts({ iptables, nft: '' }, 'ipv4')({ port: 80, protocol: 'tcp' });
  assert.ok(verdict);
  assert.deepEqual([admitsStrangers(verdict, 'eth0'), admitsStrangers(verdict, 'tailscale0')], [false, true]);
});

// maxSourceRules
test('many banned addresses neither close a port nor grow its rules without end', () => {
  const bans = Array.from({ length: 150 }, (_, i) => `-s 192.0.2.${i}/32 -j DROP`);
  const all = decisions('DROP', ...bans, `${http} -j ACCEPT`).split(' ');
  assert.deepEqual([all.length, all.at(-1)], [101, '+all']);
});

test('each address family has its own firewall', () => {
  const listing = { iptables: saved('ACCEPT', []), ip6tables: saved('DROP', []), nft: '' };
  const port = { port: 80, protocol: 'tcp' };
  assert.equal(portVerdicts(listing, 'ipv4')(port), undefined);
  assert.deepEqual(portVerdicts(listing, 'ipv6')(port)?.rules, [{ isAccepted: false }]);
});
