// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkEndpoint } from '@serai/api';
import { Vouching } from './vouching.ts';

const at = (Address: string, Namespace = 'red', network = 'default'): NetworkEndpoint =>
  make(NetworkEndpoint, { Address, AllocID: Address, Namespace, Networks: [network] });
const stale = { ...at('db'), Stale: true };

test('a node vouches only for permitted callers that the silent node may not know', () => {
  const vouching = new Vouching();
  assert.deepEqual(vouching.pairs([at('old')], [], 0), []);
  const local = [at('old'), at('new'), at('tenant', 'blue'), at('apart', 'red', 'back')];
  for (const nowMs of [1e6, 1e9]) assert.deepEqual(vouching.pairs(local, [stale], nowMs), [['new', 'db']]);
});

test("callers keep their address after their own agent's restart, unless a node was silent then", () => {
  const own = { ...at('app'), NodeID: 'own' };
  for (const Stale of [false, true]) {
    const vouching = new Vouching();
    vouching.restore([own, { ...at('db'), Stale }], 'own');
    assert.deepEqual(vouching.pairs([own], [stale], 0), Stale ? [['app', 'db']] : []);
  }
});

test('a node vouches toward a node that is not marked down only while that has not confirmed a permitted caller', () => {
  const vouching = new Vouching();
  const local = [at('old'), at('new'), at('tenant', 'blue')];
  const remote = ['silent', 'other'].map((NodeID) => ({ ...at(NodeID), NodeID }));
  for (const id of ['new', 'tenant']) vouching.setUnaware(id, new Set(['silent']));
  assert.deepEqual(vouching.pairs(local, remote, 0), [['new', 'silent']]);
  vouching.setUnaware('new', new Set());
  assert.deepEqual(vouching.pairs(local, remote, 0), []);
});
