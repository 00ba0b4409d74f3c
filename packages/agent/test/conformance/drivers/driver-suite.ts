// SPDX-License-Identifier: MPL-2.0
// The contract tests for all task drivers. Each driver's test calls `driverSuite` with a harness that implements the
// task behaviors.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { suite, type TestContext, test } from 'node:test';
import { AppError, type ErrorCode } from '#base';
import {
  type ExitResult,
  emptyTaskSetup,
  type StartedTask,
  type TaskDriver,
  type TaskExec,
  type TaskStart,
} from '#drivers';
import { LogTimeReader, logTimesPath } from '#supervisor';
import { eventually, TaskSandbox } from './task-sandbox.ts';

export type Behaviour =
  | { readonly kind: 'exit'; readonly code: number }
  /** Is killed by a signal that was not sent through the driver. */
  | { readonly kind: 'die'; readonly signal: number }
  /** Runs until it is stopped, and is killed by the first signal. */
  | { readonly kind: 'run' }
  /** Exits with this code after about 100 ms. */
  | { readonly kind: 'run-briefly'; readonly code: number }
  /** Ignores SIGTERM and SIGINT once it has printed `ready`. */
  | { readonly kind: 'stubborn' }
  | { readonly kind: 'print'; readonly text: string }
  | { readonly kind: 'unstartable' };

export interface DriverHarness {
  /** Creates a driver as a newly started agent would, unaware of tasks that other instances started. */
  open(sandbox: TaskSandbox): TaskDriver;
  /** Creates a driver that is disabled by configuration. Omitted if the driver can't be disabled. */
  openDisabled?(sandbox: TaskSandbox): TaskDriver;
  /** The signal that `stop` sends when none is specified. Defaults to SIGINT. */
  readonly stopSignal?: number;
  /** Whether the runtime reports termination by a signal as exit code 128 + signal. */
  readonly hidesSignals?: boolean;
  /** Whether its output has no recorded times, so that the client estimates them. */
  readonly hasNoLogTimes?: boolean;
  config(behaviour: Behaviour): Readonly<Record<string, unknown>>;
  /** Signals that kill a task and are reported unchanged. Defaults to any signal. */
  readonly deaths?: readonly number[];
  /** The number of tasks to start concurrently. Defaults to 20. */
  readonly crowd?: number;
}

const seconds = 1000;

interface Fixture {
  readonly sandbox: TaskSandbox;
  readonly driver: TaskDriver;
  begin(
    behaviour: Behaviour,
    overrides?: Partial<TaskStart>,
  ): Promise<{ id: string; task: TaskStart } & StartedTask>;
  /** Creates a new driver instance, as after an agent restart. */
  reopen(): TaskDriver;
}

function fixtureOf(harness: DriverHarness, t: TestContext): Fixture {
  const sandbox = new TaskSandbox(t);
  const driver = harness.open(sandbox);
  const drivers = [driver];
  const ids: string[] = [];
  t.after(async () => {
    for (const opened of drivers) for (const id of ids) await opened.destroy(id);
  });
  return {
    sandbox,
    driver,
    begin: async (behaviour, overrides = {}) => {
      const { config: _, logs: __, ...rest } = overrides;
      const task = sandbox.task(driver, { ...rest, config: harness.config(behaviour) });
      ids.push(task.id);
      return { id: task.id, task, ...(await driver.start(task)) };
    },
    reopen: () => {
      const opened = harness.open(sandbox);
      drivers.push(opened);
      return opened;
    },
  };
}

const never = new AbortController().signal;

function plain(result: ExitResult): unknown {
  return { exitCode: result.exitCode, signal: result.signal };
}

/** Returns the expected exit result of a task that is killed by a signal. */
const endBy = (signal: number, { hidesSignals = false }: DriverHarness): unknown => ({
  exitCode: 128 + signal,
  signal: hidesSignals ? 0 : signal,
});

async function failsWith(code: ErrorCode, work: Promise<unknown>): Promise<AppError> {
  const error = await work.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof AppError, `expected an AppError, got ${String(error)}`);
  assert.equal(error.code, code, error.message);
  return error;
}

export function driverSuite(name: string, harness: DriverHarness): void {
  suite(`driver ${name}: start and exit`, () => startAndEnd(harness));
  suite(`driver ${name}: stop and signal`, () => stopAndSignal(harness));
  suite(`driver ${name}: exec`, () => beside(harness));
  suite(`driver ${name}: recovery`, () => recovery(harness));
  suite(`driver ${name}: errors`, () => refusals(harness, name));
}

function startAndEnd(harness: DriverHarness): void {
  test('exit codes are reported unchanged', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    for (const code of [0, 1, 2, 137, 255]) {
      const { id } = await begin({ kind: 'exit', code });
      const result = await driver.wait(id, never);
      assert.deepEqual(plain(result), { exitCode: code, signal: 0 });
      assert.equal(result.error, undefined);
      assert.equal(result.oomKilled, false);
      await driver.destroy(id);
    }
  });

  test('termination by a signal is distinguished from an exit with code 128 + signal', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    for (const signal of harness.deaths ?? [9, 15, 11]) {
      const { id } = await begin({ kind: 'die', signal });
      assert.deepEqual(plain(await driver.wait(id, never)), endBy(signal, harness));
      await driver.destroy(id);
    }
  });

  test('wait supports multiple callers, calls after the exit, and cancellation', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'run' });
    const impatient = new AbortController();
    const waits = [driver.wait(id, never), driver.wait(id, never)];
    const given = driver.wait(id, impatient.signal);
    impatient.abort(new Error('gave up'));
    await assert.rejects(given, /gave up/);
    await driver.stop(id, { signal: 'SIGKILL', timeoutMs: 5 * seconds });
    const results = [...(await Promise.all(waits)), await driver.wait(id, never)];
    for (const result of results) assert.deepEqual(plain(result), endBy(9, harness));
    await assert.rejects(driver.wait(id, AbortSignal.abort(new Error('at once'))), /at once/);
  });

  test('output is written to the log file, with its time', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    const beforeMs = Date.now();
    const { id, task } = await begin({ kind: 'print', text: 'héllo\n' });
    await driver.wait(id, never);
    assert.equal(sandbox.output().toString(), 'héllo\n');
    if (harness.hasNoLogTimes) return;
    const [time] = await new LogTimeReader(logTimesPath(task.paths.stateDir, 'stdout', 0)).between(0, 1);
    assert.equal(time?.offset, 0);
    assert.ok(time.timeUs >= beforeMs * 1_000 && time.timeUs < (Date.now() + 1) * 1_000, `${time.timeUs}`);
  });

  test('stats are reported while the task runs and after it exits', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'run' });
    const running = await driver.stats(id);
    assert.ok((running.ResourceUsage?.MemoryStats?.RSS ?? -1) >= 0);
    assert.ok((running.ResourceUsage?.CpuStats?.Percent ?? -1) >= 0);
    assert.ok(running.Timestamp > 0);
    await driver.stop(id, { signal: 'SIGKILL', timeoutMs: 5 * seconds });
    assert.equal((await driver.stats(id)).ResourceUsage?.MemoryStats?.RSS, 0);
  });

  test('tasks started concurrently each get their own result', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    const codes = Array.from({ length: harness.crowd ?? 20 }, (_, index) => index);
    const started = await Promise.all(
      codes.map((code) => begin({ kind: 'exit', code }, { taskName: `web-${code}` })),
    );
    const results = await Promise.all(started.map(({ id }) => driver.wait(id, never)));
    assert.deepEqual(
      results.map(({ exitCode }) => exitCode),
      codes,
    );
    await Promise.all(started.map(({ id }) => driver.destroy(id)));
  });

  test('destroy kills a running task, removes it, and is idempotent', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'run' });
    await driver.destroy(id);
    await driver.destroy(id);
    await failsWith('not-found', driver.wait(id, never));
    await failsWith('not-found', driver.stats(id));
    await eventually('no supervisor is left', () => sandbox.supervisorsLeft().length === 0);
  });
}

function stopAndSignal(harness: DriverHarness): void {
  test('stop sends the requested signal', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    for (const [signal, number] of [
      ['SIGTERM', 15],
      ['SIGUSR1', 10],
      ['sigquit', 3],
    ] as const) {
      const { id } = await begin({ kind: 'run' });
      await driver.stop(id, { signal, timeoutMs: 10 * seconds });
      assert.deepEqual(plain(await driver.wait(id, never)), endBy(number, harness));
    }
  });

  test('stop sends the default signal when none is given', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'run' });
    await driver.stop(id, { signal: '', timeoutMs: 10 * seconds });
    assert.deepEqual(plain(await driver.wait(id, never)), endBy(harness.stopSignal ?? 2, harness));
  });

  test('a task that ignores the signal is killed after the timeout', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'stubborn' });
    await eventually('the task is ready', () => sandbox.output().includes('ready'));
    await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 200 });
    assert.deepEqual(plain(await driver.wait(id, never)), endBy(9, harness));
  });

  test('stopping an exited task returns immediately and changes nothing', async (t) => {
    const { driver, begin } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'exit', code: 3 });
    await driver.wait(id, never);
    await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 60 * seconds });
    assert.deepEqual(plain(await driver.wait(id, never)), { exitCode: 3, signal: 0 });
  });

  test('only a running task can be signaled', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'stubborn' });
    await eventually('the task is ready', () => sandbox.output().includes('ready'));
    await driver.signal(id, 'SIGTERM');
    await failsWith('invalid', driver.signal(id, 'SIGNONSENSE'));
    await driver.stop(id, { signal: 'SIGKILL', timeoutMs: 5 * seconds });
    await failsWith('not-found', driver.signal(id, 'SIGTERM'));
  });
}

function beside(harness: DriverHarness): void {
  const request = (sandbox: TaskSandbox, more: Partial<TaskExec> = {}): TaskExec => ({
    command: ['cat'],
    ...emptyTaskSetup,
    paths: { taskDir: join(sandbox.allocDir, 'web'), localDir: join(sandbox.allocDir, 'web', 'local') },
    ...more,
  });
  const textOf = async (stream: Readable): Promise<string> => {
    let text = '';
    for await (const chunk of stream) text += String(chunk);
    return text;
  };

  test('exec passes stdin to the command, including EOF, and returns its output', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    assert.equal(driver.capabilities.exec, true);
    const { id } = await begin({ kind: 'run' });
    const session = await driver.exec(id, request(sandbox));
    session.stdin.write('one ');
    session.stdin.end('two');
    assert.deepEqual(await Promise.all([textOf(session.stdout), textOf(session.stderr)]), ['one two', '']);
    assert.deepEqual(plain(await session.wait()), { exitCode: 0, signal: 0 });
  });

  test('killing an exec command terminates it, with or without a terminal, and is idempotent', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'run' });
    for (const terminal of [undefined, { rows: 24, columns: 80 }]) {
      const session = await driver.exec(id, request(sandbox, { terminal }));
      session.resize({ rows: 50, columns: 100 });
      session.kill();
      session.kill();
      assert.deepEqual(plain(await session.wait()), { exitCode: 137, signal: 9 });
      session.resize({ rows: 1, columns: 1 });
      session.stdin.end('nobody reads this');
      session.kill();
    }
  });

  test('an exec command is terminated with its task', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'run' });
    const session = await driver.exec(id, request(sandbox));
    await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 5 * seconds });
    assert.deepEqual(plain(await session.wait()), { exitCode: 137, signal: 9 });
  });

  test('exec works in a recovered task', async (t) => {
    const { begin, reopen, sandbox } = fixtureOf(harness, t);
    const { id, task, handle } = await begin({ kind: 'run' });
    const second = reopen();
    await second.recover(task, handle);
    const session = await second.exec(id, request(sandbox));
    session.stdin.end('again');
    assert.equal(await textOf(session.stdout), 'again');
  });

  test('exec rejects an exited task, an unknown task and an empty command', async (t) => {
    const { driver, begin, sandbox } = fixtureOf(harness, t);
    const { id } = await begin({ kind: 'run' });
    await failsWith('invalid', driver.exec(id, request(sandbox, { command: [] })));
    await failsWith('invalid', driver.exec(id, request(sandbox, { command: [''] })));
    await driver.stop(id, { signal: 'SIGKILL', timeoutMs: 5 * seconds });
    await driver.wait(id, never);
    await failsWith('not-found', driver.exec(id, request(sandbox)));
    await failsWith('not-found', driver.exec('unknown', request(sandbox)));
  });
}

function recovery(harness: DriverHarness): void {
  test('another agent can recover and stop a running task', async (t) => {
    const { begin, reopen } = fixtureOf(harness, t);
    const { id, task, handle } = await begin({ kind: 'run' });
    const second = reopen();
    await second.recover(task, JSON.parse(JSON.stringify(handle)));
    await second.recover(task, handle);
    await second.stop(id, { signal: 'SIGTERM', timeoutMs: 10 * seconds });
    assert.deepEqual(plain(await second.wait(id, never)), endBy(15, harness));
    await second.destroy(id);
  });

  test('an exit that no agent observed is reported with its exit code', async (t) => {
    const { begin, driver, reopen } = fixtureOf(harness, t);
    const { id, task, handle } = await begin({ kind: 'run-briefly', code: 42 });
    await driver.wait(id, never);
    const second = reopen();
    await second.recover(task, handle);
    assert.deepEqual(plain(await second.wait(id, never)), { exitCode: 42, signal: 0 });
    await failsWith('not-found', second.signal(id, 'SIGTERM'));
  });

  test('a handle is small JSON and contains no environment values', async (t) => {
    const { begin } = fixtureOf(harness, t);
    const { handle } = await begin({ kind: 'exit', code: 0 }, { env: { TOKEN: 'canary-7f3a' } });
    const text = JSON.stringify(handle);
    assert.ok(Buffer.byteLength(text) < 4096);
    assert.deepEqual(JSON.parse(text), handle);
    assert.doesNotMatch(text, /canary/);
  });

  test('recovery fails without a usable handle', async (t) => {
    const { sandbox, driver } = fixtureOf(harness, t);
    const task = sandbox.task(driver, { config: harness.config({ kind: 'run' }) });
    for (const handle of [null, undefined, {}, 'x', 7, [], { version: 99 }])
      await failsWith('not-found', driver.recover(task, handle));
  });
}

function refusals(harness: DriverHarness, name: string): void {
  test('a failed start returns an error, and the task ID can be reused for the next attempt', async (t) => {
    const { driver, sandbox } = fixtureOf(harness, t);
    const broken = sandbox.task(driver, { config: harness.config({ kind: 'unstartable' }) });
    await failsWith('invalid', driver.start(broken));
    await failsWith('not-found', driver.wait(broken.id, never));
    const fixed = { ...broken, config: driver.parseConfig(harness.config({ kind: 'exit', code: 0 })) };
    await driver.start(fixed);
    assert.equal((await driver.wait(fixed.id, never)).exitCode, 0);
  });

  test('starting a task with an ID that is in use is a conflict', async (t) => {
    const { driver, sandbox } = fixtureOf(harness, t);
    const task = sandbox.task(driver, { config: harness.config({ kind: 'run' }) });
    await driver.start(task);
    await failsWith('conflict', driver.start(task));
    await driver.destroy(task.id);
  });

  test('the error for an unknown config key names it and suggests the intended key', async (t) => {
    const { driver } = fixtureOf(harness, t);
    const [known = ''] = Object.keys(harness.config({ kind: 'run' }));
    const misspelt = `${known.slice(0, -1)}x`;
    assert.throws(
      () => driver.parseConfig({ [misspelt]: 'x' }),
      (error: unknown) => {
        assert.ok(error instanceof AppError);
        assert.equal(error.code, 'invalid');
        assert.equal(
          error.message,
          `unknown key "${misspelt}" in config of driver ${name}; did you mean "${known}"?`,
        );
        return true;
      },
    );
  });

  test('an enabled driver is fingerprinted; a disabled one is undetected and starts no tasks', async (t) => {
    const sandbox = new TaskSandbox(t);
    const driver = harness.openDisabled?.(sandbox);
    if (driver) {
      const task = sandbox.task(driver, { config: harness.config({ kind: 'exit', code: 0 }) });
      await failsWith('denied', driver.start(task));
      const fingerprint = await driver.fingerprint(never);
      assert.equal(fingerprint.health, 'undetected');
      assert.deepEqual(fingerprint.attributes, {});
    }
    const enabled = await harness.open(sandbox).fingerprint(never);
    assert.equal(enabled.health, 'healthy');
    assert.equal(enabled.attributes[`driver.${name}`], '1');
  });
}
