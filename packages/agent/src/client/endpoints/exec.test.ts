// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { userInfo } from 'node:os';
import { type TestContext, test } from 'node:test';
import { Allocations_Exec, make, type StreamErrWrapper, TaskAction } from '@serai/api';
import { nullLogger } from '#base';
import { LocalCaller, type RpcStream } from '#rpc';
import { ClientHarness, type FakeExec, fakeAlloc, fakeTask } from '#testing';
import type { ClientOptions } from '../options.ts';
import { maxExecFrameBytes } from './exec-session.ts';

/** A user that exists on this machine. */
const user = userInfo().username;

async function setUp(t: TestContext, options: Partial<ClientOptions> = {}) {
  const bench = await ClientHarness.create(t, options);
  const actions = [make(TaskAction, { Name: 'migrate', Command: '/bin/migrate', Args: ['--now'] })];
  const alloc = fakeAlloc([fakeTask('web', { Actions: actions, User: user, Env: { GREETING: 'hello' } })]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const caller = new LocalCaller({}, { router: bench.router, clock: bench.clock, log: nullLogger });
  t.after(() => caller.stop());
  const exec = (args: Record<string, unknown> = {}) =>
    caller.stream(
      Allocations_Exec,
      make(Allocations_Exec.request, { AllocID: alloc.ID, Task: 'web', Cmd: ['sh', '-l'], ...args }),
    );
  const started = async (
    args: Record<string, unknown> = {},
  ): Promise<{ stream: RpcStream; program: FakeExec }> => {
    const count = bench.tasks.of('web').execs.length;
    const stream = await exec(args);
    await bench.until(() => bench.tasks.of('web').execs.length > count);
    return { stream, program: bench.tasks.of('web').execs.at(-1) as FakeExec };
  };
  return { bench, alloc, exec, started };
}

/** Returns the frames as objects, with an error frame as a string. */
async function framesOf(stream: RpcStream): Promise<unknown[]> {
  const out: unknown[] = [];
  for await (const frame of stream.frames()) {
    const { Error: failure, Payload } = frame as StreamErrWrapper;
    out.push(
      failure ? `${failure.Code}: ${failure.Message}` : JSON.parse(Buffer.from(Payload ?? []).toString()),
    );
  }
  return out;
}

const input = (more: Record<string, unknown>) => ({ Setup: null, Stdin: null, TtySize: null, ...more });
const data = (text: string): string => Buffer.from(text).toString('base64');

test("a command runs in its task's environment, and its output and exit status are returned", async (t) => {
  const { started } = await setUp(t);
  const { stream, program } = await started();
  assert.deepEqual(program.request.command, ['sh', '-l']);
  assert.equal(program.request.user?.name, user);
  assert.equal(program.request.env['GREETING'], 'hello');
  assert.match(program.request.paths.taskDir, /\/web$/);
  assert.equal(program.request.terminal, undefined);
  program.stdout.write('out');
  program.stderr.write('err');
  program.exit(3);
  const frames = await framesOf(stream);
  assert.deepEqual(frames.slice(0, 2), [
    { stdout: { data: data('out') } },
    { stderr: { data: data('err') } },
  ]);
  assert.deepEqual(frames.at(-1), { exited: true, result: { exit_code: 3 } });
  assert.equal(frames.filter((frame) => JSON.stringify(frame).includes('"close":true')).length, 2);
});

test('zero fields are omitted from the exit result, and a signal is reported', async (t) => {
  const { started } = await setUp(t);
  const first = await started();
  first.program.exit(0);
  assert.deepEqual((await framesOf(first.stream)).at(-1), { exited: true, result: {} });
  const second = await started();
  second.program.exit(137, { signal: 9, oomKilled: true });
  assert.deepEqual((await framesOf(second.stream)).at(-1), {
    exited: true,
    result: { exit_code: 137, signal: 9, oom_killed: true },
  });
});

test('input, EOF and terminal size changes reach the command, and heartbeats are accepted', async (t) => {
  const { bench, started } = await setUp(t);
  const { stream, program } = await started({ Tty: true });
  assert.deepEqual(program.request.terminal, { rows: 24, columns: 80 });
  await stream.send(input({ TtySize: { Height: 50, Width: 132 } }));
  await stream.send(input({}));
  await stream.send(input({ Stdin: { Data: Buffer.from('ls\n'), Close: false } }));
  await stream.send(input({ Stdin: { Data: null, Close: true } }));
  await stream.send(input({ Stdin: { Data: Buffer.from('too late'), Close: true } }));
  let text = '';
  program.stdin.on('data', (chunk: Buffer) => {
    text += chunk.toString();
  });
  await bench.until(() => program.stdin.writableEnded && text !== '');
  assert.deepEqual(program.sizes, [{ rows: 50, columns: 132 }]);
  assert.equal(text, 'ls\n');
  program.exit(0);
  await framesOf(stream);
});

test('output is split into frames, and a caller that does not read applies backpressure', async (t) => {
  const { bench, started } = await setUp(t);
  const { stream, program } = await started();
  const chunk = Buffer.alloc(maxExecFrameBytes + 1, 'x');
  const pieces = 40;
  let taken = 0;
  const write = (): void => {
    program.stdout.write(chunk, () => {
      taken += 1;
      if (taken < pieces) write();
      else program.exit(0);
    });
  };
  write();
  await bench.pass(100);
  assert.ok(taken < 20, `nobody reads, but ${taken} pieces were taken`);
  let bytes = 0;
  for (const frame of await framesOf(stream)) {
    const { stdout } = frame as { stdout?: { data?: string } };
    const length = Buffer.from(stdout?.data ?? '', 'base64').length;
    assert.ok(length <= maxExecFrameBytes);
    bytes += length;
  }
  assert.equal(bytes, pieces * chunk.length);
});

test('the command is killed when the caller disconnects', async (t) => {
  const { bench, started } = await setUp(t);
  const { stream, program } = await started({ Tty: true });
  stream.close();
  await bench.until(() => program.killed);
});

test('an action runs the command from the job, whatever the caller sends', async (t) => {
  const { alloc, started, exec } = await setUp(t);
  const { stream, program } = await started({ Action: 'migrate', JobID: alloc.JobID, Cmd: ['rm', '-rf'] });
  assert.deepEqual(program.request.command, ['/bin/migrate', '--now']);
  program.exit(0);
  await framesOf(stream);
  assert.deepEqual(await framesOf(await exec({ Action: 'nope' })), [
    '404: action "nope" not found in task "web"',
  ]);
  assert.match(
    String((await framesOf(await exec({ Action: 'migrate', JobID: 'other' })))[0]),
    /^400: .* does not belong to job "other"/,
  );
});

test("after an agent restart, exec still uses the task's user and environment", async (t) => {
  const { bench, alloc } = await setUp(t);
  await bench.restart();
  await bench.until(() => bench.client.allocationCount === 1);
  const caller = new LocalCaller({}, { router: bench.router, clock: bench.clock, log: nullLogger });
  t.after(() => caller.stop());
  const open = () => caller.stream(Allocations_Exec, { AllocID: alloc.ID, Task: 'web', Cmd: ['true'] });
  let stream = await open();
  // Retry until the client has recovered its task.
  for (let tries = 0; bench.tasks.of('web').execs.length === 0 && tries < 100; tries++) {
    await bench.pass(20);
    stream = await open();
  }
  const program = bench.tasks.of('web').execs[0] as FakeExec;
  assert.equal(program.request.user?.name, user);
  assert.equal(program.request.env['GREETING'], 'hello');
  program.exit(0);
  await framesOf(stream);
});

test('a command that cannot run fails with the reason and the matching status code', async (t) => {
  const { bench, alloc, exec } = await setUp(t);
  const answer = async (args: Record<string, unknown>) => framesOf(await exec(args));
  assert.deepEqual(await answer({ AllocID: '' }), ['400: must provide a valid alloc id']);
  assert.deepEqual(await answer({ AllocID: 'x' }), ['404: unknown allocation ID "x"']);
  assert.deepEqual(await answer({ Task: '' }), ['400: must provide task name']);
  assert.deepEqual(await answer({ Task: 'db' }), ['400: unknown task name "db"']);
  assert.deepEqual(await answer({ Cmd: [] }), ['400: command is not present']);
  assert.deepEqual(await answer({ Cmd: null }), ['400: command is not present']);
  assert.match(
    String((await answer({ Cmd: Array(5_000).fill('x') }))[0]),
    /^400: a command may have 4096 arguments/,
  );
  bench.tasks.exit('web', 0);
  await bench.until(() => bench.state(alloc.ID, 'web').State === 'dead');
  assert.deepEqual(await answer({}), ['404: task "web" is not running.']);
});

test('a client with remote exec disabled runs nothing', async (t) => {
  const { bench, exec } = await setUp(t, { disableRemoteExec: true });
  assert.deepEqual(await framesOf(await exec()), ['403: Permission denied']);
  assert.deepEqual(bench.tasks.of('web').execs, []);
});

test('a namespace gets only its share of the exec sessions, and one that ends frees its slot', async (t) => {
  const { bench, exec, started } = await setUp(t);
  const first = await started();
  const share = 144;
  for (let count = 1; count < share; count++) await exec();
  await bench.until(() => bench.tasks.of('web').execs.length === share);
  assert.match(
    String((await framesOf(await exec()))[0]),
    /^429: namespace "default" already uses its share of this client's 192 exec sessions/,
  );
  first.program.exit(0);
  await framesOf(first.stream);
  await bench.pass(10);
  await started();
});

test('stopping the agent ends exec commands even if their callers do not read', async (t) => {
  const { bench, alloc } = await setUp(t);
  const caller = new LocalCaller({}, { router: bench.router, clock: bench.clock, log: nullLogger });
  await caller.stream(Allocations_Exec, { AllocID: alloc.ID, Task: 'web', Cmd: ['yes'] });
  await bench.until(() => bench.tasks.of('web').execs.length === 1);
  const program = bench.tasks.of('web').execs[0] as FakeExec;
  const fill = (): void => {
    program.stdout.write(Buffer.alloc(maxExecFrameBytes), fill);
  };
  fill();
  await bench.pass(50);
  await caller.stop();
  assert.equal(program.killed, true);
});
