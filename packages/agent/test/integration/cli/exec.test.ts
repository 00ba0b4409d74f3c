// SPDX-License-Identifier: MPL-2.0
// Tests `alloc exec` against a real listener, with a terminal that the test controls.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import {
  Alloc_GetAlloc,
  Alloc_List,
  type Allocation,
  Allocations_Exec,
  type ExecInput,
  Job_Allocations,
  Job_GetActions,
  Job_List,
  JobListStub,
  make,
  TaskAction,
} from '@serai/api';
import { AppError, nullLogger, systemClock } from '#base';
import { LocalCaller, Router, type RpcStream } from '#rpc';
import { FakeTerminal, freePort, mockAlloc, mockJob, mockTask, mockTaskGroup, testHttp } from '#testing';
import type { CommandContext } from '../../../src/cli/command.ts';
import { dispatch } from '../../../src/cli/run.ts';
import type { LocalTerminal } from '../../../src/cli/terminal.ts';

type Serve = (stream: RpcStream, args: Record<string, unknown>) => Promise<void>;

class TestTerminal implements LocalTerminal {
  readonly input = new PassThrough();
  isTty = false;
  rows = 30;
  raw: boolean[] = [];
  released = false;
  #resized: (() => void) | undefined;
  size() {
    return { rows: this.rows, columns: 100 };
  }
  onResize(callback: () => void): () => void {
    this.#resized = callback;
    return () => {
      this.#resized = undefined;
    };
  }
  setRaw(raw: boolean): void {
    this.raw.push(raw);
  }
  release(): void {
    this.released = true;
    this.input.destroy();
  }
  resize(rows: number): void {
    this.rows = rows;
    this.#resized?.();
  }
}

async function setUp(t: TestContext, serve: Serve, tasks = ['web']) {
  const actions = [make(TaskAction, { Name: 'migrate', Command: 'migrate', Args: ['--now'] })];
  const Job = mockJob({
    ID: 'app',
    TaskGroups: [
      mockTaskGroup({ Name: 'g', Tasks: tasks.map((Name) => mockTask({ Name, Actions: actions })) }),
    ],
  });
  const alloc: Allocation = mockAlloc({
    ID: 'a1b2c3d4-0000-4000-8000-000000000001',
    Job,
    JobID: 'app',
    TaskGroup: 'g',
  });
  const calls: Record<string, unknown>[] = [];
  const router = new Router()
    .handle(Alloc_List, () => make(Alloc_List.reply, { Allocations: [{ ...alloc } as never] }))
    .handle(Job_List, () =>
      make(Job_List.reply, { Jobs: [make(JobListStub, { ID: 'app', Namespace: 'default' })] }),
    )
    .handle(Job_Allocations, () =>
      make(Job_Allocations.reply, {
        Allocations: [
          { ...alloc, ID: 'old', ClientStatus: 'running', CreateIndex: 1 } as never,
          { ...alloc, ID: 'ended', ClientStatus: 'complete', CreateIndex: 9 } as never,
          { ...alloc, ClientStatus: 'running', CreateIndex: 5 } as never,
        ],
      }),
    )
    .handle(Job_GetActions, () =>
      make(Job_GetActions.reply, {
        Actions: tasks.map((TaskName) => ({
          Name: 'migrate',
          Command: 'migrate',
          Args: ['--now'],
          TaskName,
          TaskGroupName: 'g',
        })),
      }),
    )
    .handle(Alloc_GetAlloc, () => make(Alloc_GetAlloc.reply, { Alloc: alloc }))
    .handleStream(Allocations_Exec, async (args, stream) => {
      calls.push(args);
      await serve(stream, args);
    });
  const rpc = new LocalCaller({}, { router, clock: systemClock, log: nullLogger });
  t.after(() => rpc.stop());
  const http = await testHttp(t, { dependencies: { rpc } });
  const ui = new FakeTerminal();
  const terminal = new TestTerminal();
  const abort = new AbortController();
  const context: CommandContext = {
    ui,
    env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}`, NOMAD_TOKEN: 'secret' },
    cwd: '/',
    clock: systemClock,
    signal: abort.signal,
    readInput: () => Promise.reject(new Error('no input')),
    readBytes: () => Promise.reject(new Error('no input')),
    stdinIsPiped: false,
    program: 'serai',
    terminal,
  };
  const run = (...argv: readonly string[]): Promise<number> => dispatch(argv, context);
  return { run, ui, terminal, abort, calls, alloc, context };
}

const send = (stream: RpcStream, value: unknown) =>
  stream.send({ Error: null, Payload: Buffer.from(JSON.stringify(value)) });
const out = (stream: RpcStream, text: string, kind = 'stdout') =>
  send(stream, { [kind]: { data: Buffer.from(text).toString('base64') } });

/** Records the frames it receives, until the input ends or `until` returns true. */
function recorder(until: (frame: ExecInput) => boolean = () => false) {
  const seen: string[] = [];
  const serve: Serve = async (stream) => {
    await out(stream, 'ready\n');
    for await (const frame of stream.frames()) {
      const input = frame as ExecInput;
      if (input.TtySize) seen.push(`size ${input.TtySize.Height}x${input.TtySize.Width}`);
      if (input.Stdin?.Data?.length) seen.push(Buffer.from(input.Stdin.Data).toString());
      if (input.Stdin?.Close) seen.push('end');
      if (input.Stdin?.Close || until(input)) break;
    }
    await send(stream, { exited: true, result: {} });
  };
  return { seen, serve };
}

async function eventually(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 5));
}

test('stdout, stderr and the exit code of the command are passed through', async (t) => {
  const { run, ui, calls, alloc, terminal } = await setUp(t, async (stream) => {
    await out(stream, 'result\n');
    await out(stream, 'warning\n', 'stderr');
    await send(stream, { stdout: { close: true } });
    await send(stream, { exited: true, result: { exit_code: 42 } });
  });
  terminal.input.end();
  assert.equal(await run('alloc', 'exec', 'a1b2', 'ls', '-l', '/tmp'), 42);
  assert.equal(ui.out, 'result\n');
  assert.equal(ui.err, 'warning\n');
  assert.deepEqual(calls[0]?.['Cmd'], ['ls', '-l', '/tmp']);
  assert.deepEqual([calls[0]?.['AllocID'], calls[0]?.['Task'], calls[0]?.['Tty']], [alloc.ID, 'web', false]);
  assert.equal(calls[0]?.['AuthToken'], 'secret');
  assert.deepEqual(terminal.raw, []);
  assert.equal(terminal.released, true);
});

test('piped input reaches the command in full, followed by EOF', async (t) => {
  const { seen, serve } = recorder();
  const { run, terminal } = await setUp(t, serve);
  terminal.input.end('~.\none\n~.two\n');
  assert.equal(await run('exec', 'a1b2', 'cat'), 0);
  assert.equal(seen.join(''), '~.\none\n~.two\nend');
});

test('with -i=false stdin is not read', async (t) => {
  const { seen, serve } = recorder();
  const { run, terminal } = await setUp(t, serve);
  terminal.input.write('not for the program');
  assert.equal(await run('alloc', 'exec', '-i=false', 'a1b2', 'cat'), 0);
  assert.deepEqual(seen, ['end']);
});

test('a terminal session forwards raw keys, the size and resizes, and restores the terminal on exit', async (t) => {
  const { seen, serve } = recorder((frame) => Buffer.from(frame.Stdin?.Data ?? []).includes(4));
  const { run, terminal, ui, calls } = await setUp(t, serve);
  terminal.isTty = true;
  const running = run('alloc', 'exec', 'a1b2', 'sh');
  await eventually(() => ui.out.includes('ready'));
  assert.deepEqual(terminal.raw, [true]);
  terminal.input.write('\u0003');
  terminal.resize(55);
  terminal.input.write('\u0004');
  assert.equal(await running, 0);
  assert.equal(calls[0]?.['Tty'], true);
  assert.deepEqual(seen, ['size 30x100', '\u0003', 'size 55x100', '\u0004']);
  assert.deepEqual(terminal.raw, [true, false]);
});

test('the escape character ends the session', async (t) => {
  const { seen, serve } = recorder();
  const { run, terminal, ui } = await setUp(t, serve);
  terminal.isTty = true;
  const running = run('alloc', 'exec', '-e', '%', 'a1b2', 'sh');
  await eventually(() => ui.out.includes('ready'));
  terminal.input.write('ls\r%.');
  assert.equal(await running, 1);
  assert.equal(ui.err, '');
  assert.deepEqual(terminal.raw, [true, false]);
  assert.ok(seen.includes('ls\r'));
});

test('Ctrl-C without a terminal ends the session with the conventional shell exit code', async (t) => {
  const { serve } = recorder();
  const { run, ui, abort } = await setUp(t, serve);
  const running = run('alloc', 'exec', 'a1b2', 'sleep', '1000');
  await eventually(() => ui.out.includes('ready'));
  abort.abort();
  assert.equal(await running, 130);
});

test('a failure to run the command is explained, with exit code 1', async (t) => {
  const { run, ui, terminal } = await setUp(
    t,
    () => Promise.reject(new AppError('not-found', 'task "web" is not running.')),
    ['web', 'db'],
  );
  terminal.input.end();
  assert.equal(await run('alloc', 'exec', '-task', 'web', 'a1b2', 'ls'), 1);
  assert.match(ui.err, /failed to exec into task: task "web" is not running\./);
  for (const [argv, pattern] of [
    [['a1b2'], /at least two arguments/],
    [['a1b2', 'ls'], /running the following tasks:\n {2}\* web\n {2}\* db/],
    [['-task', 'nope', 'a1b2', 'ls'], /Could not find task named: nope/],
    [['-task', 'web', '-t', '-i=false', 'a1b2', 'ls'], /-i must be enabled/],
    [['-task', 'web', '-e', 'ab', 'a1b2', 'ls'], /single character/],
  ] as const) {
    ui.err = '';
    assert.equal(await run('alloc', 'exec', ...argv), 1);
    assert.match(ui.err, pattern);
  }
});

test('the error names an unreachable agent', async (t) => {
  const { run, ui } = await setUp(t, async () => {});
  assert.equal(await run('alloc', 'exec', '-address', 'http://127.0.0.1:1', 'a1b2', 'ls'), 1);
  assert.match(ui.err, /127\.0\.0\.1:1/);
});

test('a session goes to another server if that of the saved context is unreachable', async (t) => {
  const { context, terminal, calls } = await setUp(t, async (stream) => {
    await send(stream, { exited: true, result: { exit_code: 42 } });
  });
  const directory = await mkdtemp(join(tmpdir(), 'serai-exec-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const save = (name: string, value: object): Promise<void> =>
    writeFile(join(directory, name), JSON.stringify(value), { mode: 0o600 });
  const later = '2999-01-01T00:00:00Z';
  await save('servers.json', { others: [context.env['NOMAD_ADDR']], at: later });
  await save('context.json', {
    address: `http://127.0.0.1:${await freePort()}`,
    region: 'global',
    server_name: '',
    data_dir: '',
    ca_cert: '',
    client_cert: '',
    client_key: '',
    renew_after: later,
    expires: later,
  });
  terminal.input.end();
  const env = { SERAI_CONTEXT: directory, NOMAD_TOKEN: 'secret' };
  assert.equal(await dispatch(['alloc', 'exec', 'a1b2', 'ls'], { ...context, env }), 42);
  assert.equal(calls.length, 1);
});

test('an action runs in the newest allocation, in the task that defines it', async (t) => {
  const { run, calls, terminal, alloc, ui } = await setUp(t, async (stream) => {
    await out(stream, 'migrated\n');
    await send(stream, { exited: true, result: { exit_code: 4 } });
  });
  terminal.input.end();
  assert.equal(await run('action', '-job=app', 'migrate'), 4);
  assert.equal(ui.out, 'migrated\n');
  const { AllocID, Task, Cmd, JobID, Action, AuthToken } = calls[0] ?? {};
  assert.deepEqual(
    { AllocID, Task, Cmd, JobID, Action, AuthToken },
    { AllocID: alloc.ID, Task: 'web', Cmd: [], JobID: 'app', Action: 'migrate', AuthToken: 'secret' },
  );
});

test('an action that is defined in no task or in several tasks is not run', async (t) => {
  const { run, ui, calls, terminal } = await setUp(t, async () => {}, ['web', 'db']);
  terminal.input.end();
  for (const [argv, pattern] of [
    [['-job=app', 'nope'], /action "nope" not found in job "app"/],
    [['-job=app', '-task=cache', 'migrate'], /action "migrate" not found/],
    [['-job=app', 'migrate'], /is in several tasks: g\/web, g\/db/],
    [['migrate'], /a job ID is required/],
    [['-job=app'], /takes one argument/],
  ] as const) {
    ui.err = '';
    assert.equal(await run('job', 'action', ...argv), 1);
    assert.match(ui.err, pattern);
  }
  assert.deepEqual(calls, []);
});
