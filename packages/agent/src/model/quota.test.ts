// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, QuotaSpec } from '@serai/api';
import { mockAlloc, mockJob, mockTask, mockTaskGroup } from '#testing';
import { allocQuotaUsage, validateQuota } from './quota.ts';

function counted(group: Parameters<typeof mockTaskGroup>[0], ClientStatus = 'running'): number {
  const Job = mockJob({ TaskGroups: [mockTaskGroup(group)] });
  return allocQuotaUsage(mockAlloc({ Job, DesiredStatus: 'stop', ClientStatus })).count;
}

test('a stopping allocation counts against its quota only while its job can keep it running', () => {
  const poststop = mockTask({ Name: 'after', Lifecycle: { Hook: 'poststop', Sidecar: false } });
  assert.equal(counted({}), 0);
  assert.equal(counted({ ShutdownDelay: 10e9 }), 0);
  assert.equal(counted({ ShutdownDelay: 3_600e9 }), 1);
  assert.equal(counted({ Tasks: [mockTask({ ShutdownDelay: 3_600e9 })] }), 1);
  assert.equal(counted({ Tasks: [mockTask(), poststop] }), 1);
  assert.equal(counted({ ShutdownDelay: 3_600e9 }, 'complete'), 0);
});

test('limits on storage are accepted, and so are those on node pools', () => {
  const errors = (RegionLimit: object): string =>
    validateQuota(decode(QuotaSpec, { Name: 'q', Limits: [{ Region: 'global', RegionLimit }] })).join();
  assert.equal(errors({ Storage: { VariablesMB: 10, HostVolumesMB: -1 } }), '');
  assert.equal(errors({ NodePools: [{ NodePool: 'gpu' }] }), '');
  assert.equal(errors({ CPU: 100, Storage: { VariablesMB: 0 }, NodePools: null }), '');
});
