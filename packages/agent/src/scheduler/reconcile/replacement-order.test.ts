// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, make, ServiceCheckState } from '@serai/api';
import { mockAlloc } from '#testing';
import { failingFirst } from './replacement-order.ts';

test('a primary is replaced last although the replicas have a role check too', () => {
  const group = ['primary', 'replica', 'updated replica'].map((ID) => ({ ...mockAlloc(), ID }));
  const reportedChecks = ({ ID }: Allocation) => ({
    isComplete: true,
    byService: ['primary', 'replica'].map((role) => [
      make(ServiceCheckState, { Status: ID.endsWith(role) ? 'passing' : 'critical', Readiness: true }),
    ]),
  });
  const outdated = group.slice(0, 2).sort(failingFirst({ reportedChecks }, group));
  assert.deepEqual(
    outdated.map(({ ID }) => ID),
    ['replica', 'primary'],
  );
});
