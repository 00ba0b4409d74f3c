// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { second, type Task, type TaskCommand } from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask, mockUpdate, restartPolicy } from '#testing';

const command = (Command: string, more: Partial<TaskCommand> = {}): TaskCommand => ({
  Command,
  Args: [],
  Timeout: 60 * second,
  ...more,
});

async function start(t: TestContext, fields: Partial<Task>, options: Record<string, string> = {}) {
  const bench = await ClientHarness.create(t, { options });
  const group = { Update: mockUpdate({ MinHealthyTime: second }) };
  const alloc = { ...fakeAlloc([fakeTask('web', fields)], { group }), DeploymentID: 'd' };
  bench.server.put(alloc);
  const execs = () => [...bench.tasks.byId.values()].flatMap((task) => task.execs);
  return {
    bench,
    alloc,
    execs,
    ran: () => execs().map(({ request }) => request.command[0]),
    events: () => JSON.stringify(bench.state(alloc.ID, 'web').Events),
    isHealthy: () => bench.server.last(alloc.ID)?.DeploymentStatus?.Healthy,
    /** Waits for the command with this number, and lets it exit. */
    finish: async (count: number, exitCode = 0) => {
      await bench.until(() => execs().length === count);
      execs()[count - 1]?.exit(exitCode);
    },
  };
}

test('a task is healthy only after its post_start commands, which an agent restart resumes', async (t) => {
  const PostStart = [command('one', { Env: { A: '${B}', B: 'own' } }), command('two')];
  const { bench, execs, ran, finish, isHealthy } = await start(t, { PostStart, Env: { B: 'task' } });
  await finish(1);
  assert.partialDeepStrictEqual(execs()[0]?.request.env, { A: 'task', B: 'own' });
  await bench.until(() => execs().length === 2);
  await bench.restart();
  await bench.pass(10_000);
  assert.notEqual(isHealthy(), true);

  await finish(3);
  await bench.until(() => isHealthy() === true);
  await bench.restart();
  await bench.pass(1_000);
  assert.deepEqual(ran(), ['one', 'two', 'two']);
});

test('a failing post_start command fails the task, and the next one does not run', async (t) => {
  const { bench, alloc, ran, events, finish } = await start(t, {
    PostStart: [command('one'), command('two')],
  });
  await finish(1, 3);
  await bench.untilStatus(alloc.ID, 'failed');
  assert.match(events(), /post_start command \\"one\\" exited with code 3/);
  assert.deepEqual(ran(), ['one']);
});

test('after a crash, a post_start command that has succeeded before may fail', async (t) => {
  const fields = { PostStart: [command('one')], RestartPolicy: restartPolicy() };
  const { bench, alloc, events, finish, isHealthy } = await start(t, fields);
  await finish(1);
  await bench.until(() => isHealthy() === true);
  bench.tasks.exit('web', 1);
  await finish(2, 3);
  await bench.until(() => /exited with code 3/.test(events()));
  await bench.pass(10_000);
  assert.equal(bench.state(alloc.ID, 'web').State, 'running');
});

test('pre_stop commands run in order until one fails', async (t) => {
  const { bench, alloc, ran, finish } = await start(t, {
    PreStop: command('one'),
    LaterPreStops: [command('two'), command('three')],
  });
  await bench.untilStatus(alloc.ID, 'running');
  bench.server.stop(alloc.ID);
  await finish(1);
  await finish(2, 1);
  await bench.untilStatus(alloc.ID, 'complete');
  assert.deepEqual(ran(), ['one', 'two']);
});

test("a command's user is subject to the client's user policy", async (t) => {
  const PreStop = command('one', { User: '00:5' });
  const { bench, alloc, events } = await start(t, { PreStop }, { 'user.checked_drivers': 'fake' });
  await bench.untilStatus(alloc.ID, 'failed');
  assert.match(events(), /running as user \\"0\\" is disallowed/);
});
