// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, VolumeMount, VolumeRequest } from '@serai/api';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { oneOffJob } from './one-off.ts';

test("a run warns that it writes beside a volume's one writer, only while that runs", () => {
  const data = make(VolumeRequest, { Type: 'host', Source: 'data', AccessMode: 'single-node-single-writer' });
  const Tasks = [mockTask({ VolumeMounts: [make(VolumeMount, { Volume: 'data', Destination: '/data' })] })];
  const job = mockJob({ TaskGroups: [mockTaskGroup({ Count: 1, Volumes: { data }, Tasks })] });
  const request = { Group: '', Task: '', Command: ['ls'], Entrypoint: null, Env: null, User: '' };
  const mode = { SharesVolumes: 'all', IsAttached: false };
  const warnings = (isRunning: boolean) => oneOffJob(job, 'run', { ...request, mode, isRunning }).warnings;
  assert.match(warnings(true).join(), /can write to volume "data"/);
  assert.deepEqual(warnings(false), []);
});
