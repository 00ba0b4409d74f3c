// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job, Node, Task } from '@serai/api';
import { DriverInfo, make } from '@serai/api';
import { upsertNode } from '#state';
import { mockJob, mockNode, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { checkJob } from '../admission.ts';

const docker = make(DriverInfo, { Detected: true, Healthy: true });
const jobWith = (task: Partial<Task>, job: Partial<Job> = {}): Job =>
  mockJob({ TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Name: 'web', ...task })] })], ...job });

async function check(t: Parameters<typeof TestCluster.start>[0], nodes: readonly Partial<Node>[], job: Job) {
  const { server } = await TestCluster.start(t);
  for (const node of nodes)
    await server.context.writes.write('test', (tx) =>
      upsertNode(tx, { node: mockNode(node), nowIso: server.context.clock.nowIso() }),
    );
  return await checkJob(server.context, job);
}

test('a job that requests more than any client allows is rejected, naming the setting that would allow it', async (t) => {
  const privileged = jobWith({ Driver: 'docker', Config: { image: 'x', privileged: true } });
  const closed = { Name: 'n1', Drivers: { docker } };
  const open = { ...closed, Name: 'n2', Attributes: { 'driver.docker.privileged.enabled': 'true' } };
  const { errors } = await check(t, [closed, { ...open, NodePool: 'gpu' }], privileged);
  assert.deepEqual(errors, [
    'task "web" asks for privileged = true, which no client allows; its operator can allow it on node "n1", for one, with plugin "docker" { config { allow_privileged = true } }',
  ]);
  assert.deepEqual(await check(t, [closed, { ...open, Status: 'down' }], privileged), {
    errors: [],
    warnings: [],
    deniedBy: [],
  });
});

test('a privileged command needs a client that allows privileged containers', async (t) => {
  const PreStop = { Command: 'x', Args: null, Timeout: 1e9, Privileged: true };
  const job = jobWith({ Driver: 'docker', Config: { image: 'x' }, PreStop });
  const { errors } = await check(t, [{ Drivers: { docker } }], job);
  assert.match(
    errors.join(),
    /asks for a privileged post_start or pre_stop command.*allow_privileged = true/,
  );
});

test('the error names the node that the job is constrained to', async (t) => {
  const nodes = ['n1', 'n2'].map((Name) => ({
    Name,
    Drivers: { docker },
    Attributes: { 'unique.hostname': Name },
  }));
  for (const { Name } of nodes) {
    const Constraints = [{ LTarget: '${attr.unique.hostname}', Operand: '=', RTarget: Name }];
    const job = jobWith({ Driver: 'docker', Config: { image: 'x', privileged: true } }, { Constraints });
    assert.match((await check(t, nodes, job)).errors.join(), new RegExp(`on node "${Name}"`));
  }
});

test('a job whose driver no client has is accepted with a warning', async (t) => {
  const job = jobWith({ Driver: 'docker', Config: { image: 'x', privileged: true } });
  assert.deepEqual(await check(t, [], job), { errors: [], warnings: [], deniedBy: [] }, 'no client yet');
  const { errors, warnings } = await check(
    t,
    [{ Name: 'n1' }, { Drivers: { docker }, Datacenter: 'dc2' }],
    job,
  );
  assert.deepEqual(errors, []);
  assert.equal(warnings.length, 1);
  assert.match(
    warnings[0] ?? '',
    /^task "web" waits for a client with driver docker: on a client, install Docker/,
  );
});

test('max_run_duration and lifecycle.after get a warning if a Nomad client, which ignores them, may run the group', async (t) => {
  const group = mockTaskGroup({ MaxRunDuration: 60e9, Update: null, Migrate: null });
  const job = mockJob({ Type: 'batch', TaskGroups: [group] });
  const nomad = { Name: 'old', Attributes: { 'nomad.version': '1.11.3' } };
  const serai = { Attributes: { ...nomad.Attributes, 'serai.version': '0.6.0' } };
  const warnings = async (nodes: readonly Partial<Node>[], submitted: Job): Promise<string> =>
    (await check(t, nodes, submitted)).warnings.join('\n');
  assert.match(await warnings([serai, nomad], job), /max_run_duration, which Nomad clients such as "old"/);
  assert.doesNotMatch(await warnings([serai], job), /max_run_duration/);
  const ordered = jobWith({ Lifecycle: { Hook: 'prestart', Sidecar: false, After: ['db'] } });
  assert.match(await warnings([nomad], ordered), /has lifecycle.after, which Nomad clients/);
  const Constraints = [{ LTarget: '${attr.serai.version}', Operand: 'is_set', RTarget: '' }];
  assert.doesNotMatch(await warnings([serai, nomad], { ...job, Constraints }), /max_run_duration/);
});
