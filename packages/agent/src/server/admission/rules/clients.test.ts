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
  });
});

test('a job whose driver no client has is accepted with a warning', async (t) => {
  const job = jobWith({ Driver: 'docker', Config: { image: 'x', privileged: true } });
  assert.deepEqual(await check(t, [], job), { errors: [], warnings: [] }, 'no client yet');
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
