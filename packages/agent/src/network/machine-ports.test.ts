// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { machinePorts } from './machine-ports.ts';

const dropping = (...rules: string[]): string =>
  ['*filter', ':INPUT DROP [0:0]', ...rules.map((rule) => `-A INPUT ${rule}`), 'COMMIT'].join('\n');

function reach(
  listener: { address?: string; isIpv6?: boolean },
  uplink: readonly string[],
  iptables = '',
): string {
  const [port] = machinePorts({
    listeners: [{ address: '', port: 5432, protocol: 'tcp', isIpv6: false, ...listener }],
    listing: { iptables, ip6tables: '', nft: '' },
    guards: undefined,
    uplink: 'eth0',
    addresses: [
      { name: 'eth1', address: '10.0.0.1' },
      ...uplink.map((address) => ({ name: 'eth0', address })),
    ],
    apiAllowFrom: [],
    services: new Map(),
  });
  return `${port?.IsPublic ? 'open' : 'closed'}: ${port?.Reason}`;
}

test('a port counts as closed only if no address family and no unknown rule lets the internet in', () => {
  const dualStack = ['198.41.0.4', '2001:db9::4'];
  assert.equal(reach({}, dualStack, dropping()), 'closed: iptables blocks it');
  assert.match(reach({ isIpv6: true }, dualStack, dropping()), /^open: over IPv6/);
  assert.match(reach({ isIpv6: true }, ['198.41.0.4', 'fe80::1'], dropping()), /^closed/);
  assert.match(
    reach({}, dualStack, dropping('-d 198.41.0.4/32 -p tcp -m tcp --dport 5432 -j ACCEPT')),
    /^open: .* may allow it/,
  );
  assert.equal(reach({}, dualStack, dropping('-i eth1 -j ACCEPT')), 'closed: iptables allows only eth1');
});

test('a private address is closed, unless the machine reaches the internet from it through NAT', () => {
  assert.equal(reach({ address: '10.0.0.1' }, ['172.31.0.5']), 'closed: private address');
  assert.match(reach({ address: '172.31.0.5' }, ['172.31.0.5']), /^open/);
  assert.match(reach({ address: '10.10.0.5' }, ['198.41.0.4', '10.10.0.5']), /^closed/);
});

type Facts = Parameters<typeof machinePorts>[0];

const listed = (facts: Partial<Facts>): string[] =>
  machinePorts({
    listeners: [],
    listing: { iptables: dropping(), nft: '' },
    guards: undefined,
    uplink: 'eth0',
    addresses: [
      { name: 'lo', address: '127.0.0.1' },
      { name: 'eth0', address: '198.41.0.4' },
    ],
    apiAllowFrom: [],
    services: new Map(),
    ...facts,
  }).map((each) => `${each.Address}:${each.Port}/${each.Protocol} ${each.IsPublic ? 'open' : 'closed'}`);

const guards: NonNullable<Facts['guards']> = {
  nodes: ['198.41.0.4'],
  rules: { APIAllowFrom: [], OpenPorts: [] },
  allowFrom: undefined,
  opensPorts: false,
  backends: [],
  dynamic: [],
  published: [{ hostAddress: '198.41.0.4', hostPort: 8081, protocol: 'tcp' }],
};
const listener = (port: number, isIpv6 = true) => ({ address: '', port, protocol: 'tcp', isIpv6 });

test("guards and the host's firewall close an allocation's port only while the agent's rules apply", () => {
  const rulesError = 'no mangle table';
  assert.deepEqual(listed({ guards }), ['198.41.0.4:8081/tcp closed']);
  assert.deepEqual(listed({ guards, rulesError }), ['198.41.0.4:8081/tcp open']);
  const unfiltered = {
    listeners: [listener(9000), listener(25_000)],
    listing: { iptables: '', nft: '' },
    guards: { ...guards, published: [], backends: [9000], dynamic: [25_000] },
  };
  assert.deepEqual(listed(unfiltered), [':9000/tcp closed', ':25000/tcp closed']);
  assert.deepEqual(listed({ ...unfiltered, rulesError }), [':9000/tcp open', ':25000/tcp open']);
});

test("a port that Docker publishes for another container is open in spite of the host's firewall", () => {
  const forward = (match: string, port: number): string =>
    `-A DOCKER ${match} -p tcp -m tcp --dport ${port} -j DNAT --to-destination 172.17.0.2:80`;
  const iptables = [
    dropping(),
    '*nat',
    ':DOCKER - [0:0]',
    forward('! -i docker0', 6379),
    forward('-d 198.41.0.4/32 ! -i docker0', 8080),
    forward('-d 198.41.0.4/32 ! -i docker0', 8081),
    ...['-d 127.0.0.1/32 ! -i docker0', '-d 203.0.113.9/32', '-i wg0', '-s 10.0.0.0/8'].map((match) =>
      forward(match, 9000),
    ),
    'COMMIT',
  ].join('\n');
  assert.deepEqual(listed({ listing: { iptables, nft: '' }, listeners: [listener(6379)], guards }), [
    ':6379/tcp open',
    '198.41.0.4:8080/tcp open',
    '198.41.0.4:8081/tcp closed',
  ]);
  const nft = `table ip docker-bridges { # handle 1
\tchain nat-prerouting-and-output { # handle 2
\t\tiifname != "bridge1" tcp dport 8080 counter dnat to 192.0.2.2:80 comment "DNAT" # handle 3
\t}
}
`;
  assert.deepEqual(listed({ listing: { iptables: dropping(), nft } }), [':8080/tcp open']);
});

test('the address shows that a program listens only on IPv4', () => {
  const listeners = [listener(22), listener(22, false), listener(4646, false)];
  assert.deepEqual(listed({ listeners }), [':22/tcp closed', '0.0.0.0:4646/tcp closed']);
});
