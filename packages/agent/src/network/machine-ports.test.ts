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
