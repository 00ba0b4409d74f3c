// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { EngineClient } from '#drivers';
import { LocalComposeProject } from './local-docker.ts';

/** Reads a project from a daemon that answers GET requests from `answers`, and records all other requests. */
async function projectOf(t: TestContext, answers: Readonly<Record<string, unknown>>) {
  const writes: unknown[] = [];
  t.mock.method(EngineClient.prototype, 'info', () => Promise.resolve({}));
  t.mock.method(
    EngineClient.prototype,
    'call',
    (method: string, path: string, { body }: { body?: unknown }) => {
      if (method !== 'GET') writes.push([path, body]);
      const answer = answers[path] ?? {};
      return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(JSON.stringify(answer));
    },
  );
  const project = await LocalComposeProject.find('shop', { env: {}, clock: systemClock });
  assert.ok(project);
  return { project, writes };
}

test('only containers that Docker would start after a reboot get another restart policy', async (t) => {
  const onFailure = { Name: 'on-failure', MaximumRetryCount: 3 };
  const stopped = (Id: string): object => ({
    Id,
    State: 'exited',
    Labels: { 'com.docker.compose.service': Id },
  });
  const { project, writes } = await projectOf(t, {
    '/containers/json': [stopped('db'), stopped('seed'), stopped('api'), stopped('done')],
    '/containers/db/json': { HostConfig: { RestartPolicy: { Name: 'always' } } },
    '/containers/seed/json': { HostConfig: { RestartPolicy: { Name: 'no' } } },
    '/containers/api/json': { State: { ExitCode: 143 }, HostConfig: { RestartPolicy: onFailure } },
    '/containers/done/json': { State: { ExitCode: 0 }, HostConfig: { RestartPolicy: onFailure } },
  });
  assert.deepEqual(
    (await project.keepStopped()).map(({ service }) => service),
    ['db', 'api'],
  );
  await project.restoreRestartPolicies();
  assert.deepEqual(writes, [
    ['/containers/db/update', { RestartPolicy: { Name: 'unless-stopped' } }],
    ['/containers/api/update', { RestartPolicy: { Name: 'no' } }],
    ['/containers/db/update', { RestartPolicy: { Name: 'always' } }],
    ['/containers/api/update', { RestartPolicy: onFailure }],
  ]);
});

test('a Swarm service counts as a writer between two tasks, unless it has no replicas', async (t) => {
  const service = (name: string, Replicas: number): object => ({
    ID: name,
    Spec: {
      Name: `shop_${name}`,
      Labels: { 'com.docker.stack.namespace': 'shop' },
      Mode: { Replicated: { Replicas } },
      TaskTemplate: { ContainerSpec: { Mounts: [{ Type: 'volume', Source: 'shop_data', Target: '/data' }] } },
    },
  });
  const { project } = await projectOf(t, {
    '/containers/json': [{ Id: 'old', State: 'exited' }],
    '/services': [service('db', 1), service('off', 0)],
  });
  assert.deepEqual(
    (await project.swarmStacks()).map((each) => [each.project, each.service, each.writableMounts]),
    [['shop', 'db', [{ source: 'shop_data', target: '/data' }]]],
  );
});

test('a container that fails to start is reported after the others have started', async (t) => {
  const { project, writes } = await projectOf(t, {
    '/containers/json': ['web', 'db'].map((Id) => ({ Id, State: 'exited' })),
    '/containers/db/start': new Error('port is already allocated'),
  });
  await assert.rejects(project.change('start', project.containers), /port is already allocated/);
  assert.deepEqual(writes.flat().filter(Boolean), ['/containers/db/start', '/containers/web/start']);
});
