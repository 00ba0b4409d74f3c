// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateReader } from '#state';
import { mockNode } from '#testing';
import { nodeAddresses } from './node-addresses.ts';

test("only IP addresses of a node get into other nodes' firewall rules", () => {
  const nodes = ['192.0.2.2', '0.0.0.0/0', '192.0.2.3 -j ACCEPT', 'fe80::1%a -j ACCEPT'].map((address) => ({
    ...mockNode(),
    HTTPAddr: '[2001:db8::1]:4646',
    NodeResources: null,
    Attributes: { 'unique.network.ip-address': address },
  }));
  const state = { list: () => nodes } as unknown as StateReader;
  assert.deepEqual(nodeAddresses(state).Addresses, ['192.0.2.2', '2001:db8::1']);
});
