// SPDX-License-Identifier: MPL-2.0
// Runs all migrations on the server state in every release's archives.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SchedulerConfiguration } from '@serai/api';
import { must } from '#base';
import {
  groupRelease,
  isProjectJob,
  projectMounts,
  tasksUpdatedReason,
  withoutComposeDefaults,
} from '#model';
import { findProject, jobKey, migrate, ownVolumes, raiseSchemaVersion, type StateReader } from '#state';
import { snapshotRows, TestState } from '#testing';
import { archives, storedState } from '../released/stored/state.ts';

async function load(archive: string): Promise<TestState> {
  const state = new TestState();
  await state.store.load(await (await storedState(archive)).engine.open());
  return state;
}

/** Lists the names of all volumes, and what each job version mounts and each project owns. */
const volumeNames = (state: StateReader) => ({
  volumes: [...state.list('hostVolumes'), ...state.list('backupSources')].map(({ ID, Name }) => [ID, Name]),
  mounts: [...state.list('jobVersions')].map(({ Job }) => projectMounts(Job)),
  owned: [...state.jobs()].map((job) => {
    const project = findProject(state, job.Namespace, job.ID);
    return project && ownVolumes(project, job);
  }),
});

for (const archive of archives)
  test(`the migrations of ${archive} run once, restart no task and rename no volume`, async () => {
    const state = await load(archive);
    const before = state.snapshot;
    state.write(migrate);
    const after = state.snapshot;

    assert.deepEqual([...state.dryRun(migrate).keys()], []);
    assert.deepEqual(volumeNames(after), volumeNames(before));
    for (const { ID, Namespace, JobID, TaskGroup, Job } of before.list('allocs')) {
      const ran = must(after.alloc(ID)?.Job, 'job');
      assert.equal(
        tasksUpdatedReason(withoutComposeDefaults(must(Job, 'job')), ran, TaskGroup),
        undefined,
        ID,
      );

      // The scheduler compares it with the current version, from which a replaced allocation differed before, too.
      const [was, is] = [before, after].map((each) => each.job(Namespace, JobID));
      const expected = Job && was && tasksUpdatedReason(Job, was, TaskGroup);
      assert.equal(is && tasksUpdatedReason(ran, is, TaskGroup), expected, ID);
    }

    for (const job of [...after.jobs()].filter(isProjectJob))
      assert.equal(after.get('projects', jobKey(job.Namespace, job.ID))?.JobVersion, job.Version, job.ID);
  });

test('the record of a project of 0.4.0 gets the variables that its source lists', async () => {
  const state = await load('0.4.0/running.tar.gz');
  state.write(migrate);
  assert.partialDeepStrictEqual(state.snapshot.get('projects', jobKey('default', 'shop')), {
    Releases: [{ Inputs: { Variables: ['PASSWORD'] } }, { Inputs: { Variables: ['PASSWORD'] } }],
    IsAdopted: true,
    Aliases: ['db__PASSWORD__v2'],
  });
});

test('a record loses the items of a failed release of 0.4.0, and is deleted if that purged its job', async () => {
  const state = await load('0.6.0/adopted.tar.gz');
  const shop = must(state.snapshot.get('projects', jobKey('default', 'shop')), 'record');
  const edit = ['db__PASSWORD', 'db__PASSWORD__v8'] as const;
  state.write((tx) => {
    tx.put('projects', { ...shop, ID: 'purged' });
    tx.put('projects', { ...shop, Edits: [edit, ['db__PASSWORD__v9', 'db__PASSWORD__v9']] });
  });
  state.write(migrate);
  assert.deepEqual([...state.snapshot.list('projects')], [{ ...shop, Edits: [edit] }]);
});

test('no job keeps the Compose defaults of 0.6.0', async () => {
  const state = await load('0.6.0/running.tar.gz');
  const Job = must(state.snapshot.job('default', 'preview'), 'job');
  const { Source } = must(state.snapshot.jobSubmission('default', 'preview', 0), 'source');
  state.write((tx) => {
    tx.put('releaseDrafts', { OperationID: 'queued', Job, Options: { Source }, Sealed: '' });
  });
  state.write(migrate);

  assert.ok(!/compose_?defaults/i.test(JSON.stringify(snapshotRows(state.snapshot))));
  const migrated = state.snapshot.jobSubmission('default', 'preview', 0)?.Source;
  assert.equal(migrated?.split('\n').length, Source.split('\n').length - 1);
});

for (const [release, expected] of [
  ['0.4.0', { db: false, web: false }],
  ['0.5.0', { db: true, web: false }],
] as const)
  test(`a service of ${release} ${expected.db ? 'has started in time if it passed a check' : 'may be slow to start'}`, async () => {
    const state = await load(`${release}/running.tar.gz`);
    state.write(migrate);
    const job = state.snapshot.job('default', 'shop');
    const [db, web] = ['db', 'web'].map((name) => groupRelease(job, name)?.StartsInTime);
    assert.deepEqual({ db, web }, expected);
  });

/** Returns an archive's settings after an upgrade of all servers. `edit` is a change under the earlier release. */
async function upgradedSettings(archive: string, edit?: Partial<SchedulerConfiguration>): Promise<unknown[]> {
  const state = await load(archive);
  if (edit)
    state.write((tx) =>
      tx.put('schedulerConfig', { ...tx.schedulerConfig(), ...edit, ModifyIndex: tx.index }),
    );
  const before = state.snapshot.schedulerConfig();
  state.write(migrate);
  assert.deepEqual(state.snapshot.schedulerConfig(), before, 'the previous release may still lead');
  state.write((tx) => raiseSchemaVersion(tx, '0.7.0'));
  const now = state.snapshot.schedulerConfig();
  return [now.ConfineTenants, now.ConfineNetwork, now.MemoryOversubscriptionEnabled, now.ExemptNamespaces];
}

test("an older cluster gets today's settings, from which its namespaces are exempt", async () => {
  const tenants = 'confine-tenants';
  for (const [archive, exempt] of [
    ['0.2.0/machine.tar.gz', { default: tenants, payments: tenants }],
    ['0.3.0/running.tar.gz', { default: tenants }],
    ['0.4.0/running.tar.gz', { default: 'confine-network' }],
    ['0.6.0/adopted.tar.gz', { default: 'confine-network' }],
    ['0.6.0/running.tar.gz', undefined],
  ] as const)
    assert.deepEqual(await upgradedSettings(archive), [true, true, true, exempt], archive);
});

test('an upgrade keeps the settings that an operator or an import may have chosen', async () => {
  const exempt = { default: 'confine-tenants' };
  const imported = { ConfineTenants: null, ConfineNetwork: null, MemoryOversubscriptionEnabled: false };
  for (const [archive, edit, expected] of [
    ['0.6.0/running.tar.gz', imported, [true, true, false, exempt]],
    ['0.6.0/running.tar.gz', { ConfineTenants: false }, [false, true, true, undefined]],
    ['0.4.0/running.tar.gz', { ConfineNetwork: false }, [true, false, true, undefined]],
    ['0.3.0/running.tar.gz', { ConfineNetwork: false }, [true, false, false, exempt]],
  ] as const)
    assert.deepEqual(await upgradedSettings(archive, edit), expected, JSON.stringify(edit));
});
