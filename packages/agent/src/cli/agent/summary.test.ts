// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shortSummary, taskAddressRows } from './summary.ts';

test('the summary says when tasks default to another interface than the agent', () => {
  const addresses = Object.entries({ lo: '127.0.0.1', eth0: '203.0.113.5', eth1: '10.0.0.1' }).map(
    ([name, address]) => ({ name, address, family: 'IPv4' as const, prefix: 24, loopback: name === 'lo' }),
  );
  const rows = (advertised: string, chosen = ''): string =>
    taskAddressRows(advertised, chosen, { addresses, defaultInterface: 'eth0' }).join();
  assert.match(rows('10.0.0.1:4647'), /203\.0\.113\.5 \(eth0\).*network_interface = "eth1"/);
  assert.match(rows('10.0.0.1:4647', 'eth1'), /10\.0\.0\.1 \(eth1\)\. To publish.*203\.0\.113\.5/);
  assert.equal(rows('10.0.0.1:4647', 'eth0') + rows('203.0.113.5:4647') + rows('127.0.0.1:4647'), '');
});

test('the summary says when tasks are behind the NAT whose address the agent advertises', () => {
  const addresses = [
    { name: 'ens5', address: '172.31.17.1', family: 'IPv4', prefix: 20, loopback: false } as const,
  ];
  const rows = (host: string) =>
    taskAddressRows(`${host}:4647`, '', { addresses, defaultInterface: 'ens5' }).join();
  assert.match(rows('240.0.0.1'), /172.31.17.1 \(ens5\), behind NAT/);
  assert.equal(rows('172.31.17.1') + rows('m1.example.com') + rows('127.0.0.2'), '');
});

test('the short summary leaves out details, but no warning', () => {
  const details = [
    ['RPC', '10.0.0.1:4647, TLS, both ends verified'],
    ['Catalog HTTP', 'http://127.0.0.1:8500 (no TLS), https://10.0.0.1:8501'],
    ['Access control', 'on: every call needs a token'],
  ] as const;
  const warnings = [
    ['RPC', '10.0.0.1:4647, NOT encrypted'],
    ['RPC', '10.0.0.1:4647, TLS and plain connections (rpc_upgrade_mode)'],
    ['Catalog HTTP', 'http://10.0.0.1:8500 (no TLS)'],
    ['Catalog HTTP', 'http://127.0.0.1:8500 (no TLS), OPEN to requests without a token'],
    ['Access control', 'OFF: anyone who reaches the HTTP API has full access'],
    ['Audit log', 'OFF'],
    ['raw_exec', 'on: its tasks run as the agent’s user, without isolation'],
    ['WARNING', 'memory limits are not enforced'],
  ] as const;
  assert.deepEqual(shortSummary([...details, ...warnings]), warnings);
});
