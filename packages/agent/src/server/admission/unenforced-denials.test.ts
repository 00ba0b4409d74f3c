// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MeshIntention, make, NetworkResource } from '@serai/api';
import { intentionBetween } from '#mesh';
import type { StateReader } from '#state';
import { mockJob, mockService, mockTask, mockTaskGroup } from '#testing';
import { unenforcedDenials } from './unenforced-denials.ts';

const group = (Name: string, Networks: string[] = []) =>
  mockTaskGroup({
    Name,
    Networks: [make(NetworkResource, { Mode: 'cluster', Networks })],
    Services: [mockService({ Name })],
    Tasks: [mockTask({ Services: null })],
  });

test('a denial is checked against all groups, and names only those that the caller may read', () => {
  const apart = Array.from({ length: 100 }, (_, at) => group(`apart-${at}`, ['office']));
  const job = mockJob({ TaskGroups: [...apart, group('db'), group('secret')] });
  const pair = intentionBetween({ namespace: 'default', name: '*' }, { namespace: 'default', name: 'db' });
  const denial = make(MeshIntention, { ...pair, ID: 'denial', Action: 'deny' });
  const state = { jobs: () => [job], byIndex: () => [denial] } as unknown as StateReader;

  assert.match(String(unenforcedDenials(state, denial, () => true)), /^default\/secret still reaches/);
  const hidden = String(unenforcedDenials(state, denial, ({ name }) => name === 'db'));
  assert.match(hidden, /may not read/);
  assert.doesNotMatch(hidden, /secret/);
});
