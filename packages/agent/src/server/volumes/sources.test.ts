// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HostVolume, make } from '@serai/api';
import { putHostVolume } from '#state';
import { mockNode, TestState } from '#testing';
import { backupSets, type Source, volumeSources } from './sources.ts';

test("a group's volumes pause together, except for one that is being deleted", () => {
  const source = (ID: string, DeleteIndex?: number) =>
    ({
      row: { ID },
      nodeId: 'n',
      mode: 'freeze',
      users: [{ ID: 'a' }],
      volume: { ModifyIndex: 7, DeleteIndex },
    }) as unknown as Source;
  const sets = backupSets([source('data'), source('deleted', 7), source('log')]);
  assert.deepEqual(
    sets.map((set) => set.map(({ row }) => row.ID)),
    [['data', 'log'], ['deleted']],
  );
});

test('a volume whose creation is unconfirmed is listed only once its node is lost', () => {
  const state = new TestState();
  state.write((tx) => {
    for (const Status of ['ready', 'down']) tx.put('nodes', mockNode({ ID: Status, Status }));
    for (const NodeID of ['ready', 'down', 'removed'])
      putHostVolume(tx, make(HostVolume, { ID: NodeID, Name: 'data', NodeID, State: 'pending' }));
    assert.deepEqual(
      volumeSources(tx).map(({ nodeId }) => nodeId),
      ['down', 'removed'],
    );
  });
});
