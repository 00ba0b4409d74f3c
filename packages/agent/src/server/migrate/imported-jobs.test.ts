// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Job, make, ReschedulePolicy, Vault, type WorkloadIdentity } from '@serai/api';
import { mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';
import type { VaultClusterOptions } from '#vault';
import { withJobDefaults } from '../admission/admission.ts';
import { importedJob } from './imported-jobs.ts';

const vault: VaultClusterOptions = {
  name: 'default',
  server: { address: 'http://vault', namespace: '', tls: { serverName: '', skipVerify: false } },
  auth: {
    kind: 'identity',
    identity: {
      audience: ['vault.io'],
      ttlMs: 120_000,
      env: false,
      file: false,
      extraClaims: { id: '${job.id}' },
    },
  },
};

const jobWith = (Identities: WorkloadIdentity[]): Job =>
  mockJob({ TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Vault: make(Vault, {}), Identities })] })] });
const identitiesIn = (job: Job) => job.TaskGroups?.[0]?.Tasks?.[0]?.Identities;

test('an imported job has the Vault identity that submitting its file would give it', async (t) => {
  const { context } = (await TestCluster.start(t, { options: { vaults: [vault] } })).server;
  const byNomad = { Name: 'vault_default', Audience: ['vault.io'], Env: false, File: false, TTL: 120e9 };
  const byJob = { ...byNomad, Audience: ['mine'] };
  for (const [stored, inFile] of [
    [byNomad, []],
    [byJob, [byJob]],
  ] as const)
    assert.deepEqual(
      identitiesIn(await importedJob(context, jobWith([stored]), { isPacked: false })),
      identitiesIn(await withJobDefaults(context, jobWith([...inFile]))),
    );
});

test('the reschedule policy that Nomad 1.9 stores in a sysbatch job is dropped', async (t) => {
  const { context } = (await TestCluster.start(t)).server;
  const TaskGroups = [mockTaskGroup({ ReschedulePolicy: make(ReschedulePolicy, {}) })];
  const job = await importedJob(
    context,
    { ...mockJob({ TaskGroups }), Type: 'sysbatch' },
    { isPacked: false },
  );
  assert.equal(job.TaskGroups?.[0]?.ReschedulePolicy, null);
});
