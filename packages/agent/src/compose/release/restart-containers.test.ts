// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { conflictingContainer, containersToRestart } from './restart-containers.ts';

test('a rollback does not start run-once services, or services that the job lacks', () => {
  const [db, app, seed, restore] = ['db', 'app', 'seed', 'restore'].map((service) => ({ service }));
  const tasks = [
    { Name: 'db', Lifecycle: { Hook: 'prestart', Sidecar: true } },
    { Name: 'app', Lifecycle: null },
    { Name: 'seed', Lifecycle: { Hook: 'poststart', Sidecar: false } },
  ];
  assert.deepEqual(
    containersToRestart([db, app, app, seed, restore] as never, { tasks, isBatch: false } as never, []),
    {
      start: [db, app, app],
      skip: [seed, restore],
    },
  );
});

test('a rollback starts a service that may exit if it was still running', () => {
  const [db, seed] = ['db', 'seed'].map((service) => ({ service }));
  const tasks = ['db', 'seed'].map((Name) => ({ Name, Lifecycle: { Hook: 'poststart', Sidecar: false } }));
  const ended = (Type: string) => ({ Events: [{ Type: 'Started' }, { Type }] });
  const allocs = [
    { CreateIndex: 9, TaskStates: { db: ended('Killed'), seed: ended('Terminated') } },
    { CreateIndex: 5, TaskStates: { db: ended('Terminated'), seed: ended('Killed') } },
  ];
  const batch = { tasks: tasks.map(({ Name }) => ({ Name, Lifecycle: null })), isBatch: true };
  for (const job of [{ tasks, isBatch: false }, batch])
    assert.deepEqual(containersToRestart([db, seed] as never, job as never, allocs as never), {
      start: [db],
      skip: [seed],
    });
});

test('a rollback finds a job that runs a service on the same path or anonymous volume', () => {
  const container = (service: string, source: string, anonymous: readonly string[] = []) => ({
    project: 'alloc',
    service,
    writableMounts: [{ source, target: '/data' }],
    anonymousVolumes: anonymous.map((name) => ({ service, name, target: '/more' })),
  });
  const shared = (own: ReturnType<typeof container>, other = own): string | undefined =>
    conflictingContainer([own], [other], (source) => source)?.source;
  assert.equal(shared(container('db', '/srv/db')), '/srv/db');
  assert.equal(shared(container('db', '/a', ['ab12']), container('db', '/b', ['ab12'])), 'ab12');
  assert.equal(shared(container('db', '/etc/localtime')), undefined);
  assert.equal(shared(container('db', '/srv/db'), container('backup', '/srv/db')), undefined);
});
