// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockService, mockTaskGroup, mockUpdate } from '#testing';
import { isReplaced, outageWarnings } from './plan.ts';

test('job restart warns when it stops all instances of a published group at once', () => {
  const warning = ({
    Count = 1,
    Surge = 0,
    Tags = ['ingress.host=a.test'],
    count = 1,
    prefersSurge = true,
  }) => {
    const group = mockTaskGroup({ Count, Update: mockUpdate({ Surge }), Services: [mockService({ Tags })] });
    const allocs = Array.from({ length: Count }, () => ({ TaskGroup: group.Name }));
    const options = { reschedule: false, prefersSurge, batch: { count, percent: false } };
    return outageWarnings(mockJob({ TaskGroups: [group] }), allocs, options).join();
  };
  assert.match(warning({}), /requests fail.*run a second instance, or set surge = 1/);
  assert.match(warning({ Count: 2, count: 2 }), /smaller -batch-size/);
  assert.match(warning({ Surge: 1, prefersSurge: false }), /use -reschedule/);
  assert.deepEqual([warning({ Surge: 1 }), warning({ Count: 2 }), warning({ Tags: [] })], ['', '', '']);
});

test('job restart keeps the containers of a Compose project, unless it is told to reschedule', () => {
  const group = mockTaskGroup({ Update: mockUpdate({ Surge: 1 }) });
  const job = mockJob({ Meta: { compose_project: 'shop' }, TaskGroups: [group] });
  const replaces = (reschedule: boolean) =>
    isReplaced(job, group.Name, { reschedule, prefersSurge: !reschedule });
  assert.deepEqual([replaces(false), replaces(true)], [false, true]);
});
