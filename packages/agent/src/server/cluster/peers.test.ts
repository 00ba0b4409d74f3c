// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Member, Membership } from '#gossip';
import { gossipPeers } from './peers.ts';

const member = (name: string, id: string, status: Member['status'] = 'alive'): Member =>
  ({
    name: `${name}.global`,
    address: '10.0.0.1',
    status,
    tags: { role: 'nomad', region: 'global', port: '4647', id },
  }) as unknown as Member;

test('a renamed server is listed once, and not as failed', () => {
  const members = [
    member('self', 'a'),
    member('self-before', 'a', 'failed'),
    member('two', 'b'),
    member('two-before', 'b', 'failed'),
    member('two-at-first', 'b', 'left'),
    member('three', 'c', 'failed'),
  ];
  const membership = { self: () => members[0], members: () => members } as Partial<Membership> as Membership;
  const shown = gossipPeers(membership)
    .others()
    .map(({ name, status }) => `${name} ${status}`);
  assert.deepEqual(shown, ['two.global alive', 'three.global failed']);
});

test('a renamed server is listed under its new name while the old name is still alive', () => {
  const members = [member('self', 'a'), member('z-before', 'b')];
  const membership = { self: () => members[0], members: () => members } as Partial<Membership> as Membership;
  const peers = gossipPeers(membership);
  assert.deepEqual(
    peers.others().map(({ name }) => name),
    ['z-before.global'],
  );
  members.push(member('new', 'b'));
  assert.deepEqual(
    peers.others().map(({ name }) => name),
    ['new.global'],
  );
});
