// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupSets, type Source } from './sources.ts';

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
