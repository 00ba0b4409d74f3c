// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Input, second, type Task, type TaskGroup } from '@serai/api';
import { must } from '#base';
import { canonicalizeJob } from './canonicalize/job.ts';
import { backupPolicyOf, type VolumeUse, volumeUses } from './volume-use.ts';

function usesOf(Tasks: Input<Task>[], group: Input<TaskGroup> = {}): VolumeUse[] {
  const job = canonicalizeJob({ ID: 'db', TaskGroups: [{ Name: 'g', ...group, Tasks }] });
  return volumeUses(job, must(job.TaskGroups?.[0], 'group'), 'db.g[2]');
}

const namesOf = (uses: readonly VolumeUse[]): string[] =>
  uses.map(({ kind, name, readOnly }) => `${kind} ${name} ${readOnly ? 'ro' : 'rw'}`);

test('only the named Docker volumes on the disk of the node count', () => {
  const nfs = [{ driver_config: [{ name: 'local', options: [{ type: 'nfs' }] }] }];
  const Config = {
    mount: [
      { type: 'volume', source: 'pg-${NOMAD_ALLOC_INDEX}', target: '/a' },
      { source: 'seed', target: '/b', readonly: true },
      { type: 'volume', target: '/anonymous' },
      { type: 'bind', source: 'local/c', target: '/c' },
      { type: 'volume', source: 'shared', target: '/d', volume_options: nfs },
    ],
    volume_driver: 'local',
    volumes: ['files:/e', '/srv:/f'],
  };
  assert.deepEqual(namesOf(usesOf([{ Name: 'a', Driver: 'docker', Config }])), [
    'docker pg-2 rw',
    'docker seed ro',
    'docker files rw',
  ]);
});

test('a host volume is used by the tasks that mount it, and by raw_exec tasks', () => {
  const Volumes = {
    data: { Type: 'host', Source: 'pg', PerAlloc: true },
    disk: { Type: 'csi', Source: 'disk' },
  };
  const tasks = [
    {
      Name: 'reader',
      Driver: 'exec',
      VolumeMounts: [{ Volume: 'data', ReadOnly: true }, { Volume: 'disk' }],
    },
    { Name: 'other', Driver: 'exec' },
    { Name: 'raw', Driver: 'raw_exec' },
  ];
  assert.deepEqual(namesOf(usesOf(tasks, { Volumes })), ['host pg[2] ro', 'host pg[2] rw']);
});

test('where the writers of a volume disagree, the safer mode and the shorter pause win', () => {
  const policyOf = (...blocks: Input<Task>[]) =>
    backupPolicyOf(
      usesOf(
        blocks.map((fields, at) => ({ Name: `t${at}`, Driver: 'raw_exec', ...fields })),
        { Volumes: { data: { Type: 'host', Source: 'pg' } } },
      ),
    );
  assert.deepEqual(policyOf({}), { Mode: 'freeze', MaxPause: 60 * second });
  assert.equal(policyOf({}, { Backup: { Mode: 'off' } }).Mode, 'off');
  assert.equal(policyOf({ Backup: { Mode: 'off', Volume: 'another' } }).Mode, 'freeze');
  assert.deepEqual(
    policyOf({ Backup: { Mode: 'live', MaxPause: 5 * second } }, { Backup: { Mode: 'stop' } }),
    {
      Mode: 'stop',
      MaxPause: 5 * second,
    },
  );
});

test('a mount path is the same with a trailing slash', () => {
  const Config = {
    mount: [{ source: 'a', target: '/var/lib/mysql/' }],
    volume_driver: 'local',
    volumes: ['b:/srv//b/'],
  };
  const VolumeMounts = [{ Volume: 'data', Destination: '/data/' }];
  const Volumes = { data: { Type: 'host', Source: 'pg' } };
  const uses = usesOf([{ Name: 'db', Driver: 'docker', Config, VolumeMounts }], { Volumes });
  assert.deepEqual(
    uses.flatMap(({ targets }) => targets),
    ['/data', '/var/lib/mysql', '/srv/b'],
  );
});
