// SPDX-License-Identifier: MPL-2.0
// Tests Sentinel policies from the API to job rejection, for every way in which a job can be submitted or changed.

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import {
  type Job,
  Job_Dispatch,
  Job_Plan,
  Job_Register,
  Job_Revert,
  Job_Scale,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  ParameterizedJobConfig,
  Sentinel_DeletePolicies,
  Sentinel_GetPolicy,
  Sentinel_ListPolicies,
  Sentinel_UpsertPolicies,
  SentinelPolicy,
  VolumeRequest,
} from '@serai/api';
import { builtinPolicies } from '#sentinel';
import { mockBatchJob, mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';

const guide = `import "nomad"
# Deny privileged containers
main = rule {
all nomad.tasks as _, task {
task.config.privileged is not true
}
}`;
const smallCounts = 'main = rule { all job.task_groups as g { g.count <= 2 } }';

async function withPolicy(t: TestContext, fields: Partial<SentinelPolicy>): Promise<TestCluster> {
  const cluster = await TestCluster.start(t);
  await write(cluster, fields);
  return cluster;
}

const write = (cluster: TestCluster, fields: Partial<SentinelPolicy>) =>
  cluster.call(Sentinel_UpsertPolicies, {
    Policies: [make(SentinelPolicy, { Name: 'rule', EnforcementLevel: 'hard-mandatory', ...fields })],
  });

const docker = (config: Readonly<Record<string, unknown>>, more: Partial<Job> = {}): Job => {
  const Tasks = [mockTask({ Driver: 'docker', Config: { image: 'web:1', ...config } })];
  return mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1, Tasks })], ...more });
};
const counted = (Count: number, more: Partial<Job> = {}): Job =>
  mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count })], ...more });

test("a policy about a task's user or privileges also binds its commands", async (t) => {
  const cluster = await withPolicy(t, { Policy: guide });
  const Policy = 'main = rule { all job.task_groups as g { all g.tasks as t { t.user is not "root" } } }';
  await write(cluster, { Name: 'users', Policy });
  const register = (last: object) => {
    const PostStart = [{ User: 'www' }, last].map((each) => ({
      Command: 'x',
      Args: null,
      Timeout: 1e9,
      ...each,
    }));
    const Tasks = [mockTask({ Driver: 'docker', Config: { image: 'web:1' }, PostStart })];
    return cluster.register(mockJob({ TaskGroups: [mockTaskGroup({ Tasks })] }));
  };
  await register({});
  await assert.rejects(register({ Privileged: true }), /rule : Result: false/);
  await assert.rejects(register({ User: 'root' }), /users : Result: false/);
});

describe('the example policy from the guide', () => {
  test('rejects only privileged containers', async (t) => {
    const cluster = await withPolicy(t, { Name: 'restrict-privileged', Policy: guide });
    await cluster.register(docker({}));
    await cluster.register(docker({ privileged: false }));
    await cluster.register(docker({ privileged: 'false' }));
    for (const privileged of ['true', '${meta.privileged}'])
      await assert.rejects(cluster.register(docker({ privileged })), /restrict-privileged : Result: false/);
    await assert.rejects(cluster.register(docker({ privileged: true })), (error: Error) => {
      assert.match(error.message, /restrict-privileged : Result: false/);
      assert.match(error.message, /FALSE - restrict-privileged:5:1 - task\.config\.privileged is not true/);
      return true;
    });
  });

  test('can be mandatory in one namespace and advisory in the others', async (t) => {
    const cluster = await withPolicy(t, { Name: 'a', Policy: guide, EnforcementLevel: 'advisory' });
    await write(cluster, { Name: 'a-production', Policy: guide, Namespace: 'production' });
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'production' })] });
    const { Warnings } = await cluster.call(Job_Register, { Job: docker({ privileged: true }) });
    assert.match(Warnings, /a : Result: false \(allowed failure based on level\)/);
    const there = docker({ privileged: true }, { Namespace: 'production' });
    await assert.rejects(
      cluster.call(Job_Register, { Job: there, Namespace: 'production' }),
      /a-production : Result: false/,
    );
  });
});

describe('levels', () => {
  const over = { Job: counted(3), PolicyOverride: true };

  test('a soft-mandatory policy can be overridden, with a warning', async (t) => {
    const cluster = await withPolicy(t, { Policy: smallCounts, EnforcementLevel: 'soft-mandatory' });
    await assert.rejects(cluster.call(Job_Register, { Job: counted(3) }), /-policy-override/);
    assert.match((await cluster.call(Job_Register, over)).Warnings, /rule : Result: false \(allowed/);
  });

  test('a hard-mandatory policy cannot be overridden, even if a soft-mandatory one also fails', async (t) => {
    const cluster = await withPolicy(t, { Policy: smallCounts });
    await write(cluster, { Name: 'another', Policy: smallCounts, EnforcementLevel: 'soft-mandatory' });
    await assert.rejects(cluster.call(Job_Register, over), /rule : Result: false/);
  });
});

describe('policies are enforced on every kind of job change', () => {
  test('plan, scale and revert are checked', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.register(counted(5));
    await cluster.register(counted(1));
    await write(cluster, { Policy: smallCounts });
    const refusal = /rule : Result: false/;
    await assert.rejects(cluster.call(Job_Plan, { Job: counted(3) }), refusal);
    await assert.rejects(
      cluster.call(Job_Scale, { JobID: 'web', Target: { Group: 'web' }, Count: 3 }),
      refusal,
    );
    await assert.rejects(cluster.call(Job_Revert, { JobID: 'web', JobVersion: 0 }), refusal);
    await cluster.call(Job_Plan, { Job: counted(2) });
  });

  test('a dispatch is checked with its metadata', async (t) => {
    const cluster = await TestCluster.start(t);
    const ParameterizedJob = make(ParameterizedJobConfig, { MetaOptional: ['image'] });
    await cluster.register(mockBatchJob({ ID: 'web', ParameterizedJob }));
    await write(cluster, { Policy: 'main = rule { (job.meta.image else "") not contains "evil" }' });
    await cluster.call(Job_Dispatch, { JobID: 'web', Meta: { image: 'fine' } });
    await assert.rejects(
      cluster.call(Job_Dispatch, { JobID: 'web', Meta: { image: 'evil:1' } }),
      /Result: false/,
    );
  });
});

test('policies can read the existing job, but not secrets', async (t) => {
  const text =
    'main = rule { job_exists and existing_job.priority is 50 and job.vault_token is not defined }';
  const cluster = await TestCluster.start(t);
  await cluster.register(counted(1));
  await write(cluster, { Policy: text });
  await cluster.register(counted(1, { Priority: 60, VaultToken: 's.secret' }));
  await assert.rejects(cluster.register(counted(1, { ID: 'new' })), /existing_job|job_exists/);
});

test('an invalid policy is rejected, with the position of a syntax error', async (t) => {
  const cluster = await TestCluster.start(t);
  for (const [fields, message] of [
    [{ Policy: 'main = rule {\n  and\n}' }, /rule:2:3: /],
    [{ Policy: 'main = true', EnforcementLevel: 'harsh' }, /advisory, soft-mandatory, hard-mandatory/],
    [{ Policy: 'main = true', Scope: 'submit-moon' }, /submit-job/],
    [{ Policy: 'main = true', Name: 'a b' }, /invalid name "a b"/],
  ] as const)
    await assert.rejects(write(cluster, fields), message);
});

test('lists omit the policy source, and a deleted policy is no longer enforced', async (t) => {
  const cluster = await withPolicy(t, { Policy: 'main = false', Description: 'nothing' });
  const { Policies } = await cluster.call(Sentinel_ListPolicies, {});
  assert.deepEqual(
    (Policies ?? []).map(({ Name, Scope, Policy }) => [Name, Scope, Policy]),
    [['rule', 'submit-job', undefined]],
  );
  assert.equal((await cluster.call(Sentinel_GetPolicy, { Name: 'rule' })).Policy?.Policy, 'main = false');
  await assert.rejects(cluster.register(counted(1)));
  await cluster.call(Sentinel_DeletePolicies, { Names: ['rule'] });
  await cluster.register(counted(1));
  await assert.rejects(cluster.call(Sentinel_DeletePolicies, { Names: ['rule'] }), /"rule" not found/);
});

test('the bundled policies reject violating jobs and accept compliant ones', async (t) => {
  const task = (fields: Parameters<typeof mockTask>[0], group = {}): Job =>
    mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1, Tasks: [mockTask(fields)], ...group })] });
  const image = (name: string): Job => docker({ image: name });
  const podman = (name: string): Job => task({ Driver: 'podman', Config: { image: name } });
  const volume = (fields: Partial<VolumeRequest>) =>
    make(VolumeRequest, { Type: 'host', Source: 'data', ...fields });
  const digest = `web@sha256:${'0'.repeat(64)}`;
  const cases: Readonly<Record<string, readonly [refused: readonly Job[], fine: readonly Job[]]>> = {
    'no-privileged': [
      [
        docker({ privileged: true }),
        docker({ privileged: 'true' }),
        docker({ privileged: '${NOMAD_META_p}' }),
      ],
      [docker({}), docker({ privileged: false }), task({})],
    ],
    'image-digests': [
      [
        image('web:1'),
        image('web${env["@sha256:"]}'),
        docker({ image: digest, load: 'web.tar' }),
        podman(`oci-archive:local/${digest}`),
        podman(` docker-archive:local/${digest}`),
        podman(`\${NOMAD_META_i}/${digest}`),
      ],
      [image(digest), image(`\${NOMAD_META_i}/${digest}`), podman(`docker://${digest}`), task({})],
    ],
    'image-registries': [
      [
        image('ghcr.io/a/web:1'),
        image('localhost:5000/web'),
        image('${NOMAD_META_i}'),
        image('web:${NOMAD_META_i}'),
        docker({ image: 'web:1', load: 'web.tar' }),
        podman('docker://ghcr.io/a/web:1'),
      ],
      [podman('docker://a/web:1'), image('web:1'), image('a/web:${NOMAD_META_i}'), image('a/web'), task({})],
    ],
    'no-plain-secrets': [
      [
        task({ Env: { DB_PASSWORD: 'x' } }),
        task({ Env: { apiKey: 'x' } }),
        task({ Env: { DB_PASS: 'x' } }),
        task({ Env: { DATABASE_URL: 'postgres://u:pw@db/app' } }),
      ],
      [
        task({
          Env: { DB_PASSWORD: '', DB_PASSWORD_FILE: '/x', A: 'b', TOKEN: '${NOMAD_TOKEN}', TOKEN_TTL: '60' },
        }),
      ],
    ],
    'readonly-host-volumes': [
      [task({}, { Volumes: { data: volume({}) } })],
      [task({}), task({}, { Volumes: { data: volume({ ReadOnly: true }) } })],
    ],
  };
  assert.deepEqual(Object.keys(cases).sort(), Object.keys(builtinPolicies).sort());
  const cluster = await TestCluster.start(t);
  for (const [Name, [refused, fine]] of Object.entries(cases)) {
    await write(cluster, { Name, Policy: builtinPolicies[Name]?.text ?? '' });
    for (const job of refused)
      await assert.rejects(cluster.register(job), new RegExp(`${Name} : Result: false`));
    for (const job of fine) await cluster.register(job);
    await cluster.call(Sentinel_DeletePolicies, { Names: [Name] });
  }
});
