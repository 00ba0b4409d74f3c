// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, ServiceRun, TaskBackup, VolumeRequest } from '@serai/api';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { volumeAccessAdvice, volumeSharingOf, withVolumeAccess } from './run-volumes.ts';

const Config = {
  command: 'postgres',
  volumes: ['/a:/a', '/b:/b:z', '/c:/c:ro'],
  mount: [{ source: 'pg' }, { type: 'tmpfs' }],
};
const Tasks = [mockTask({ Name: 'db', Config, Backup: make(TaskBackup, { Recipe: 'postgres' }) })];
const job = mockJob({
  TaskGroups: [mockTaskGroup({ Name: 'db', Tasks, Volumes: { data: make(VolumeRequest, {}) } })],
});
const run = (command: string, VolumeAccess = '') =>
  make(ServiceRun, { Service: 'db', Command: [command], VolumeAccess });

test("a run's volume access overrides the guess both ways, and the guess names it", () => {
  const runs = [run('postgres'), run('postgres', 'rw'), run('start.sh'), run('start.sh', 'ro')];
  const outcomes = runs.map((each) => {
    const SharesVolumes = volumeSharingOf(job, each, true);
    const [advice] = volumeAccessAdvice(job, each, { SharesVolumes, IsAttached: false });
    return [SharesVolumes, advice?.match(/-volume-access=(..)/)?.[1]];
  });
  assert.deepEqual(outcomes, [
    ['others', 'rw'],
    ['all', undefined],
    ['all', 'ro'],
    ['others', undefined],
  ]);
  assert.throws(() => volumeSharingOf(job, run('psql', 'yes'), true), /"ro" or "rw"/);
});

test('a read-only run can write to no host volume, Docker volume or path', () => {
  const [group] = withVolumeAccess(job, run('psql', 'ro')).TaskGroups ?? [];
  assert.equal(group?.Volumes?.['data']?.ReadOnly, true);
  assert.deepEqual(group?.Tasks?.[0]?.Config, {
    command: 'postgres',
    volumes: ['/a:/a:ro', '/b:/b:ro,z', '/c:/c:ro'],
    mount: [{ source: 'pg', readonly: true }, { type: 'tmpfs' }],
  });
});
