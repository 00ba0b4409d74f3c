// SPDX-License-Identifier: MPL-2.0
// Tests exec sessions in a task: with pipes, with a terminal, and that they never run longer than they should.

import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { AppError } from '#base';
import { type ExecSession, emptyTaskSetup, type RawExecDriver, type TaskExec } from '#drivers';
import { detectCgroups, lookUpIdentity } from '#supervisor';
import { eventually, processesWith } from '../../conformance/drivers/task-sandbox.ts';
import { isRoot, rawExec } from './fixture.ts';

const secondsMs = 1000;
/** A command that never exits by itself, and accepts arguments by which it can be found. */
const forever = ['/bin/sh', '-c', 'while :; do sleep 0.05; done', 'forever'];
const endless = `/bin/sh -c 'while :; do sleep 0.05; done' forever`;

interface Beside {
  readonly driver: RawExecDriver;
  readonly taskId: string;
  readonly taskDir: string;
  /** A unique string in the arguments of this test's processes. */
  readonly marker: string;
  exec(command: readonly string[], more?: Partial<TaskExec>): Promise<ExecSession>;
  sh(script: string, more?: Partial<TaskExec>): Promise<ExecSession>;
}

async function besideTask(t: TestContext, options: { noCgroups?: boolean } = {}): Promise<Beside> {
  const { sandbox, driver, run } = rawExec(t, options);
  const taskId = await run(['sleep', '1000']);
  t.after(() => driver.destroy(taskId));
  const taskDir = join(sandbox.allocDir, 'web');
  const paths = { taskDir, localDir: join(taskDir, 'local') };
  const exec: Beside['exec'] = async (command, more = {}) => {
    const session = await driver.exec(taskId, { command, ...emptyTaskSetup, paths, ...more });
    t.after(() => session.kill());
    return session;
  };
  return {
    driver,
    taskId,
    taskDir,
    marker: sandbox.allocId,
    exec,
    sh: (script, more) => exec(['/bin/sh', '-c', script, sandbox.allocId], more),
  };
}

async function textOf(stream: Readable): Promise<string> {
  let text = '';
  for await (const chunk of stream) text += String(chunk);
  return text;
}

async function outcome(session: ExecSession) {
  const [stdout, stderr, end] = await Promise.all([
    textOf(session.stdout),
    textOf(session.stderr),
    session.wait(),
  ]);
  return { stdout, stderr, exitCode: end.exitCode, signal: end.signal, error: end.error };
}

/** Returns the terminal's output up to and including a string. */
async function shown(session: ExecSession, wanted: string): Promise<string> {
  let text = '';
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const onData = (chunk: Buffer): void => {
    text += chunk.toString();
    if (!text.includes(wanted)) return;
    session.stdout.off('data', onData).pause();
    resolve(text);
  };
  session.stdout.on('data', onData).resume();
  session.stdout.once('end', () => reject(new Error(`ended without ${JSON.stringify(wanted)}: ${text}`)));
  return await promise;
}

const terminal = { rows: 24, columns: 80 };

test('a command gets its arguments, environment and directory, and returns its output and exit code', async (t) => {
  const { sh, exec, taskDir } = await besideTask(t);
  const done = await outcome(
    await sh('echo "$GREETING from $PWD"; echo wrong >&2; exit 7', { env: { GREETING: 'hello' } }),
  );
  assert.deepEqual(done, {
    stdout: `hello from ${taskDir}\n`,
    stderr: 'wrong\n',
    exitCode: 7,
    signal: 0,
    error: undefined,
  });
  const odd = ['printf', '%s|', 'a b', '', "it's", 'ünï'];
  assert.equal((await outcome(await exec(odd))).stdout, "a b||it's|ünï|");
});

test('a command inherits no environment variables or file descriptors from the agent', async (t) => {
  const { sh } = await besideTask(t);
  const done = await outcome(await sh('env; ls /proc/self/fd'));
  assert.doesNotMatch(done.stdout, /HOME|USER=/);
  const files = done.stdout.split('\n').filter((line) => /^\d+$/.test(line));
  assert.ok(files.length <= 4, `open files: ${files}`);
});

test('stdin reaches the command, including EOF', async (t) => {
  const { exec } = await besideTask(t);
  const session = await exec(['cat']);
  session.stdin.write('one\n');
  session.stdin.end('two\n');
  assert.equal((await outcome(session)).stdout, 'one\ntwo\n');
});

test('a megabyte passes intact in each direction, even with a late reader', async (t) => {
  const { exec } = await besideTask(t);
  const data = Buffer.alloc(1024 * 1024, 'x0123456789abcde');
  const session = await exec(['cat']);
  session.stdin.end(data);
  await new Promise((resolve) => setTimeout(resolve, 50));
  assert.equal((await outcome(session)).stdout, data.toString());
});

test('a command whose output is not read is blocked, not buffered', async (t) => {
  const { exec, marker } = await besideTask(t);
  const session = await exec(['/bin/sh', '-c', `exec yes ${marker}`]);
  const before = process.memoryUsage.rss();
  await new Promise((resolve) => setTimeout(resolve, 200));
  assert.ok(process.memoryUsage.rss() - before < 50 * 1024 * 1024);
  assert.ok(session.stdout.readableLength < 1024 * 1024);
  session.kill();
  assert.equal((await session.wait()).signal, 9);
  await eventually('it is gone', () => processesWith(`yes ${marker}`).length === 0);
});

test('a command that closes its stdin does not fail the writer', async (t) => {
  const { sh } = await besideTask(t);
  const session = await sh('exec 0<&-; echo closed; sleep 0.1; exit 3');
  session.stdin.write(Buffer.alloc(1024 * 1024));
  assert.deepEqual(await outcome(session).then(({ stdout, exitCode }) => [stdout, exitCode]), [
    'closed\n',
    3,
  ]);
});

test("a command's standard streams can be opened by name", async (t) => {
  const { sh } = await besideTask(t);
  const session = await sh('cat /dev/stdin; echo out > /dev/stdout; echo err > /dev/stderr');
  session.stdin.end('in\n');
  const done = await outcome(session);
  assert.deepEqual([done.stdout, done.stderr, done.exitCode], ['in\nout\n', 'err\n', 0]);
});

test('termination by a signal is reported as such', async (t) => {
  const { sh } = await besideTask(t);
  const done = await outcome(await sh('kill -TERM $$'));
  assert.deepEqual([done.exitCode, done.signal], [143, 15]);
});

test('the error for a command that cannot be run gives the cause and the searched paths', async (t) => {
  const { exec, driver, taskId, taskDir } = await besideTask(t);
  const refuses = async (command: readonly string[], pattern: RegExp): Promise<void> => {
    await assert.rejects(exec(command), (error: unknown) => {
      assert.ok(error instanceof AppError);
      assert.match(error.message, pattern);
      return true;
    });
  };
  await refuses(
    ['no-such-program'],
    /command "no-such-program" was not found in the task's directory and PATH/,
  );
  await refuses([], /command must not be empty/);
  await refuses(['sh', 'a\0b'], /must not contain a NUL byte/);
  writeFileSync(join(taskDir, 'broken'), '#!/no/such/interpreter\n', { mode: 0o755 });
  await refuses(['broken'], /the interpreter or loader it names does not exist/);
  await driver.stop(taskId, { signal: 'SIGKILL', timeoutMs: secondsMs });
  await refuses(['true'], /the task is not running/);
});

test("a command's background processes do not outlive the session", async (t) => {
  const { sh, marker } = await besideTask(t);
  const session = await sh(`(trap '' HUP; exec ${endless} 1001 ${marker}) & exit 0`);
  assert.equal((await outcome(session)).exitCode, 0);
  assert.deepEqual(processesWith(`1001 ${marker}`), []);
});

test('output that a background process writes just after the command exits is captured', async (t) => {
  const { sh } = await besideTask(t);
  // The background process waits for the command to exit, which closes the pipe between them.
  const script = 'mkfifo gone; (read x < gone; echo late) & exec 3> gone; exit 0';
  assert.equal((await outcome(await sh(script))).stdout, 'late\n');
});

for (const noCgroups of [false, true])
  test(`the command is killed with the task, even after it changes session (${noCgroups ? 'no ' : ''}cgroups)`, async (t) => {
    const { exec, driver, taskId, marker } = await besideTask(t, { noCgroups });
    const session = await exec(['setsid', '--wait', ...forever, '1002', marker]);
    await eventually('it runs', () => processesWith(`1002 ${marker}`).length > 0);
    await driver.stop(taskId, { signal: 'SIGTERM', timeoutMs: 5 * secondsMs });
    await session.wait();
    await eventually('it is gone', () => processesWith(`1002 ${marker}`).length === 0);
    await driver.destroy(taskId);
  });

test('the command runs in the cgroup of its task', {
  skip: isRoot && (await detectCgroups()).root ? false : 'needs root and cgroups',
}, async (t) => {
  const { sh, marker } = await besideTask(t);
  const { stdout } = await outcome(await sh('cat /proc/self/cgroup'));
  assert.match(stdout, new RegExp(marker));
});

test('the command runs as the user of its task', { skip: isRoot ? false : 'needs root' }, async (t) => {
  const { sh, taskDir } = await besideTask(t);
  for (let path = taskDir; path.startsWith(`${tmpdir()}/`); path = dirname(path)) chmodSync(path, 0o755);
  for (const size of [undefined, terminal]) {
    const done = await outcome(
      await sh('id -u; echo hi > /dev/stdout; test -w "/proc/$$/fd/1"', {
        user: await lookUpIdentity('nobody'),
        terminal: size,
        paths: { taskDir: '/', localDir: '/' },
      }),
    );
    assert.match(done.stdout, /^65534\r?\nhi\r?\n$/);
    assert.equal(done.exitCode, 0);
  }
});

test('a terminal session has a TTY with its size and TERM, and a single output stream', async (t) => {
  const { sh } = await besideTask(t);
  const done = await outcome(
    await sh('test -t 0 && test -t 1 && test -t 2 && stty size; echo $TERM >&2', {
      terminal: { rows: 33, columns: 121 },
    }),
  );
  assert.deepEqual([done.stdout, done.stderr, done.exitCode], ['33 121\r\nxterm\r\n', '', 0]);
});

test('a resize reaches the command as SIGWINCH', async (t) => {
  const { sh } = await besideTask(t);
  const session = await sh('trap "stty size; exit 0" WINCH; echo ready; while :; do sleep 0.02; done', {
    terminal,
  });
  await shown(session, 'ready');
  session.resize({ rows: 50, columns: 0 });
  session.resize({ rows: 50, columns: 132 });
  assert.match((await outcome(session)).stdout, /50 132/);
});

test('Ctrl-C, Ctrl-Z and Ctrl-D have their usual effect in the terminal', async (t) => {
  const { sh, exec } = await besideTask(t);
  const interrupted = await sh('trap "exit 42" INT; echo ready; while :; do sleep 0.02; done', { terminal });
  await shown(interrupted, 'ready');
  interrupted.stdin.write('\x03');
  assert.equal((await outcome(interrupted)).exitCode, 42);
  const ended = await exec(['cat'], { terminal });
  ended.stdin.write('line\n\x04');
  assert.deepEqual(await outcome(ended).then(({ stdout, exitCode }) => [stdout, exitCode]), [
    'line\r\nline\r\n',
    0,
  ]);
  const closed = await exec(['cat'], { terminal });
  closed.stdin.end('line\n');
  assert.equal((await outcome(closed)).exitCode, 0);
});

test('an interactive shell has a prompt, job control and its own foreground process group', async (t) => {
  const { exec } = await besideTask(t);
  const session = await exec(['/bin/sh', '-i'], { terminal, env: { PS1: '> ', PATH: '/usr/bin:/bin' } });
  await shown(session, '> ');
  // The command's own output shows that it has the terminal. The shell has already echoed the command line.
  session.stdin.write(`/bin/sh -c 'echo wor""king; exec sleep 1000'\n`);
  await shown(session, 'working');
  session.stdin.write('\x03');
  await shown(session, '> ');
  session.stdin.write('echo "still $((40 + 2))"; exit 5\n');
  await shown(session, 'still 42');
  assert.equal((await outcome(session)).exitCode, 5);
});

test('kill terminates a command that ignores every signal, along with its children', async (t) => {
  const { sh, marker } = await besideTask(t);
  for (const size of [undefined, terminal]) {
    const session = await sh(`trap '' TERM INT HUP; ${endless} 1003 ${marker} & echo ready; wait; wait`, {
      terminal: size,
    });
    await shown(session, 'ready');
    session.kill();
    session.kill();
    assert.equal((await session.wait()).signal, 9);
    await eventually('all is gone', () => processesWith(`1003 ${marker}`).length === 0);
  }
});

test('concurrent sessions each get their own output', async (t) => {
  const { sh } = await besideTask(t);
  const names = Array.from({ length: 20 }, (_, index) => `session-${index}`);
  const all = await Promise.all(
    names.map(async (name) => outcome(await sh(`echo ${name}; exit ${name.slice(8)}`))),
  );
  assert.deepEqual(
    all.map((done) => [done.stdout.trim(), done.exitCode]),
    names.map((name, index) => [name, index]),
  );
});
