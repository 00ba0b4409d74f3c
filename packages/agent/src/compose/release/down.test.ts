// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { purgeEndedRuns } from './down.ts';

test("a purge deletes the project's ended runs, and no other job", async () => {
  const jobs = [
    { ID: 'shop/run-1', ParentID: 'shop', OneOff: true, Status: 'dead' },
    { ID: 'shop/run-2', ParentID: 'shop', OneOff: true, Status: 'running' },
    { ID: 'shop/run-3', ParentID: '', Status: 'dead' },
    { ID: 'shop/run-1798712550-6a2b0424', ParentID: 'shop', Status: 'dead' },
    { ID: 'shop/periodic-1798712550', ParentID: 'shop', Status: 'dead' },
  ];
  const purged: string[] = [];
  const value = async (_route: unknown, { params }: { params?: { id: string } }): Promise<unknown> =>
    params ? purged.push(params.id) : jobs;
  await purgeEndedRuns({ value } as never, 'shop');
  assert.deepEqual(purged, ['shop/run-1', 'shop/run-1798712550-6a2b0424']);
});
