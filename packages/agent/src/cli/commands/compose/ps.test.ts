// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { unplacedServices } from './ps.ts';

test('services that wait for a node are listed, unless their job is stopped', () => {
  const group = (Name: string, Count: number) => mockTaskGroup({ Name, Count, Tasks: [mockTask({ Name })] });
  const job = mockJob({ TaskGroups: [group('db', 1), group('web', 2), group('off', 0)] });
  assert.deepEqual(
    unplacedServices(job, [{ TaskGroup: 'db' }]).map(({ Service, State }) => `${Service} ${State}`),
    ['web not placed'],
  );
  assert.deepEqual(unplacedServices({ ...job, Stop: true }, []), []);
});
