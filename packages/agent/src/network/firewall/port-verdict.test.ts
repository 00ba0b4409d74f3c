// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { admitsStrangers, portVerdicts } from './port-verdict.ts';

/** A rule is in INPUT, unless it begins with `-A sub`. */
function saved(policy: string, rules: readonly string[]): string {
  const lines = rules.map((rule) => (rule.startsWith('-A ') ? rule : `-A INPUT ${rule}`));
  return ['*filter', `:INPUT ${policy} [0:0]`, ':sub - [0:0]', ...lines, 'COMMIT'].join('\n');
}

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

test("Tailscale's chain opens a port to the tailnet, and closes it to nobody else", () => {
  const tailscale = [
    '-j sub',
    '-A sub -s 100.64.0.20/32 -i lo -j ACCEPT',
    '-A sub -s 100.115.92.0/23 ! -i tailscale0 -j RETURN',
    '-A sub -s 100.64.0.0/10 ! -i tailscale0 -j DROP',
    '-A sub -i tailscale0 -j ACCEPT',
    '-A sub -p udp -m udp --dport 41641 -j ACCEPT',
  ];
  assert.equal(decisions('DROP', ...tailscale), '+tailscale0 -all');
  assert.equal(decisions('DROP', ...tailscale, `${http} -j ACCEPT`), 'open');
  assert.equal(decisions('ACCEPT', ...tailscale), 'open');
  const listing = { iptables: saved('DROP', tailscale), nft: '' };
  assert.equal(portVerdicts(listing, 'ipv4')({ port: 41_641, protocol: 'udp' }), undefined);
});

test('conditions that every new connection meets are understood', () => {
  const syn = '-p tcp -m tcp --tcp-flags FIN,SYN,RST,ACK SYN';
  assert.equal(
    decisions('DROP', `${syn} -m conntrack --ctstate NEW -j sub`, `-A sub ${http} -j ACCEPT`),
    'open',
  );
  assert.equal(decisions('ACCEPT', `${syn} -m limit --limit 9/sec -j ACCEPT`, `${syn} -j DROP`), 'open');
  assert.equal(decisions('ACCEPT', `${syn.replace('--', '! --')} -m state --state NEW -j DROP`), 'open');
  assert.equal(decisions('DROP', `${http} -m conntrack --ctstate NEW,ESTABLISHED -j ACCEPT`), 'open');
  assert.equal(decisions('DROP', `${http} -m conntrack ! --ctstate NEW,ESTABLISHED -j ACCEPT`), '-all');
  const isOpen = (state: string): boolean => {
    const nft = `table inet filter { # handle 1
\tchain input { # handle 2
\t\ttype filter hook input priority filter; policy drop;
\t\ttcp dport 80 ct state ${state} accept # handle 3
\t}
}
`;
    return !portVerdicts({ iptables: '', nft }, 'ipv4')({ port: 80, protocol: 'tcp' });
  };
  const states = ['established,new', '{ established, new }', 'established', '!= new'];
  assert.deepEqual(states.map(isOpen), [true, true, false, false]);
});

test('a port may be open if its rule is behind one that is not understood', () => {
  const isUncertain = (...rules: string[]): boolean =>
    portVerdicts({ iptables: saved('DROP', rules), nft: '' }, 'ipv4')({ port: 80, protocol: 'tcp' })
      ?.isUncertain === true;
  const accept = `-A sub ${http} -j ACCEPT`;
  assert.ok(isUncertain('-d 198.41.0.4/32 -j sub', accept));
  assert.ok(isUncertain('-j sub', '-A sub -m set --match-set banned src -j RETURN', accept));
  assert.ok(isUncertain(`-d 198.41.0.4/32 ${http} -j sub`, '-A sub -j ACCEPT'));
  assert.ok(!isUncertain('-d 198.41.0.4/32 -j sub', accept.replace('80', '22')));
  assert.ok(!isUncertain('-j sub', '-A sub -j RETURN', accept));
  assert.ok(!isUncertain('-i docker0 -j sub', accept));
  assert.ok(!isUncertain('-p icmp -j sub', '-A sub -j ACCEPT'));
});
