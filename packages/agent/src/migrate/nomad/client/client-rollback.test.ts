// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { AllocRecord } from '#client';
import {
  allocsToReplace,
  allocsWithSecrets,
  checkRollbackDrivers,
  endedAllocs,
  finishedBatchTasks,
  preventRestart,
} from './client-rollback.ts';
import type { NomadAlloc } from './nomad-state.ts';

const alloc = (ID: string, Type: string, driver: object | null = {}): NomadAlloc =>
  ({
    alloc: { ID, Namespace: 'dev', JobID: 'pay', Job: { Type } },
    tasks: [{ name: 't', driver }],
  }) as unknown as NomadAlloc;

test('batch tasks that Nomad would run a second time are listed', () => {
  const allocs = [
    alloc('ended', 'batch'),
    alloc('running', 'batch'),
    alloc('ended under Nomad', 'sysbatch', null),
    alloc('service', 'service'),
  ];
  assert.deepEqual(finishedBatchTasks(allocs, [{ allocId: 'running', task: 't' }]), [
    { allocId: 'ended', namespace: 'dev', job: 'pay', task: 't' },
  ]);
});

const record = (ID: string, DesiredStatus: string, ...states: string[]): AllocRecord =>
  ({
    alloc: { ID, Namespace: 'dev', JobID: 'pay', DesiredStatus },
    tasks: Object.fromEntries(states.map((State, index) => [`t${index}`, { state: { State } }])),
  }) as unknown as AllocRecord;

test('allocations that were placed after the migration and should still run are listed for replacement', () => {
  const records = [
    record('adopted', 'run', 'running'),
    record('new', 'run', 'running'),
    record('restarting after its prestart task', 'run', 'dead', 'pending'),
    record('finished', 'run', 'dead'),
    record('stopping', 'stop', 'running'),
  ];
  assert.deepEqual(allocsToReplace(records, [alloc('adopted', 'service')]), [
    { allocId: 'new', namespace: 'dev', job: 'pay' },
    { allocId: 'restarting after its prestart task', namespace: 'dev', job: 'pay' },
  ]);
});

test('adopted allocations with secret blocks are listed, since Nomad would not resolve them again', () => {
  const TaskGroups = [
    { Name: 'secret', Tasks: [{ Secrets: [{ Name: 'db' }] }] },
    { Name: 'plain', Tasks: [{}] },
  ];
  const inGroup = (TaskGroup: string, { alloc, tasks }: AllocRecord): AllocRecord =>
    ({ alloc: { ...alloc, TaskGroup, Job: { TaskGroups } }, tasks }) as unknown as AllocRecord;
  const records = [
    inGroup('secret', record('adopted', 'run', 'running')),
    inGroup('secret', record('finished', 'run', 'dead')),
    inGroup('secret', record('new', 'run', 'running')),
    inGroup('plain', record('plain', 'run', 'running')),
  ];
  const allocs = ['adopted', 'finished', 'plain'].map((id) => alloc(id, 'service'));
  assert.deepEqual(allocsWithSecrets(records, allocs), [
    { allocId: 'adopted', namespace: 'dev', job: 'pay' },
  ]);
});

test('Nomad cannot prepare the directory of an ended allocation, whose data is kept', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'serai-rollback-'));
  t.after(() => rm(root, { recursive: true, force: true }));
  for (const path of ['ended/alloc/tmp', 'ended/alloc/data', 'unrecorded/alloc/tmp'])
    await mkdir(join(root, path), { recursive: true });
  await writeFile(join(root, 'ended/alloc/data/result'), 'done');
  const records = [
    record('ended', 'run', 'dead', 'dead'),
    record('running', 'run', 'dead', 'running'),
    record('restarting', 'run', 'pending'),
    record('received', 'run'),
    record('new', 'run', 'dead'),
  ];
  const known = ['ended', 'running', 'restarting', 'received', 'collected', 'unrecorded'];
  const ended = endedAllocs(
    root,
    records,
    known.map((id) => alloc(id, 'batch')),
  );
  assert.deepEqual(ended, ['ended', 'collected']);
  // Twice, since a rollback can be repeated.
  for (const id of [...ended, ...ended]) {
    await preventRestart(root, id);
    await assert.rejects(mkdir(join(root, id, 'alloc/tmp'), { recursive: true }), { code: 'EEXIST' });
  }
  assert.equal(await readFile(join(root, 'ended/alloc/data/result'), 'utf8'), 'done');
});

test('a rollback is refused if a driver that must stop a task is disabled', async () => {
  const fingerprint = async () => ({ health: 'undetected', description: 'disabled', attributes: {} });
  const drivers = { names: ['raw_exec'], get: () => ({ fingerprint }) } as never;
  await checkRollbackDrivers([{ driver: 'raw_exec', isNomads: true }], drivers);
  await assert.rejects(
    checkRollbackDrivers([{ driver: 'raw_exec', isNomads: false }], drivers),
    /nothing was changed.*add plugin "raw_exec"/,
  );
});
