// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, AllocDeploymentStatus, allocStateField, make } from '@serai/api';
import { mockAlloc, mockJob, mockNode } from '#testing';
import { ServingCount, servingLevel } from './serving-count.ts';

const job = mockJob();
const DeploymentStatus = make(AllocDeploymentStatus, { Healthy: true });
const AllocStates = [{ Field: allocStateField.clientStatus, Value: 'unknown', Time: '2027-01-01T00:00:00Z' }];
const healthy = (ID: string, index: number, fields: Partial<Allocation> = {}): Allocation =>
  mockAlloc({ ID, Job: job, index, ClientStatus: 'running', DeploymentStatus, ...fields });

test('a returned instance counts as serving, but not in addition to its replacement', () => {
  const drained = healthy('drained', 1);
  const allocs = [healthy('returned', 0, { AllocStates }), drained];
  assert.equal(new ServingCount({}, allocs, null).mayStop(drained, 1), true);
  assert.equal(new ServingCount({}, [...allocs, healthy('replacement', 0)], null).mayStop(drained, 2), false);
});

test('a returned instance may not stop while its replacement starts and the other instance is still away', () => {
  const returned = healthy('returned', 0, { AllocStates });
  const starting = healthy('replacement', 0, { ClientStatus: 'pending', DeploymentStatus: null });
  const away = healthy('away', 1, { NodeID: 'gone' });
  const node = (id: string) => mockNode({ Status: id === 'gone' ? 'disconnected' : 'ready' });
  assert.equal(new ServingCount({ node }, [returned, starting, away], null).mayStop(returned, 1), false);
});

test('a disconnected instance and its replacement count once when another disconnected one may stop', () => {
  const node = (id: string) => mockNode({ Status: id === 'gone' ? 'disconnected' : 'ready' });
  const away = { NodeID: 'gone', ClientStatus: 'unknown', AllocStates };
  const drained = healthy('drained', 1, { NodeID: 'gone' });
  const original = healthy('original', 0, away);
  for (const replacement of [healthy('replacement', 0), healthy('replacement', 0, away)]) {
    const serving = new ServingCount({ node }, [original, replacement, drained], null);
    assert.deepEqual([serving.mayStop(drained, 1), serving.mayStop(drained, 2)], [true, false]);
  }
});

test('taking down a disconnected instance that has been replaced leaves its replacement counted', () => {
  const original = healthy('original', 0, { AllocStates });
  const serving = new ServingCount({}, [original, healthy('replacement', 0)], null);
  serving.remove(original);
  assert.equal(serving.atLeast(servingLevel.unconfirmed), 1);
});
