// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, type Task, TaskBackup } from '@serai/api';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { jobDependenciesHook } from './dependencies.ts';

const withVolume = { Driver: 'docker', Config: { mount: [{ source: 'data' }] } };

/** Starts a task that depends on a database, and returns how many of the servers' answers it has waited for. */
async function answersUsed(database: Partial<Task>, answers: readonly (string | Error)[]): Promise<number> {
  const task = mockTask();
  const web = mockTaskGroup({ Name: 'web', Tasks: [task], DependsOn: [{ Group: 'db' }] as never });
  const job = mockJob({ TaskGroups: [web, mockTaskGroup({ Name: 'db', Tasks: [mockTask(database)] })] });

  let used = 0;
  const call = async () => {
    const Message = answers[used++];
    if (Message instanceof Error) throw Message;
    return { Message };
  };
  const deps = { clock: { sleep: async () => {} }, rpc: { call }, nodeSecret: () => '' };
  const { signal } = new AbortController();
  const context = { alloc: { TaskGroup: 'web' }, job, task, allocDir: {}, signal, emit: () => {} };
  await jobDependenciesHook(deps as never).prestart?.(context as never, {} as never);
  return used;
}

test('a task waits for the dump of a dependency whose volume has no backup block', async () => {
  assert.equal(await answersUsed(withVolume, ['db is loading its dump', '']), 2);
  assert.equal(await answersUsed({}, ['unused']), 0);
});

test('without the servers, it waits only if the job declares a dump', async () => {
  const answers = [new Error('no servers'), ''];
  assert.equal(await answersUsed(withVolume, answers), 1);
  assert.equal(await answersUsed({ ...withVolume, Backup: make(TaskBackup, { Mode: 'dump' }) }, answers), 2);
});
