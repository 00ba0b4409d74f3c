// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxCheckOutputBytes } from '#checks';
import { emptyTaskSetup } from '#drivers';
import { FakeExec } from '#testing';
import { scriptResult } from './script-session.ts';

const session = (): FakeExec =>
  new FakeExec({ command: ['/check'], ...emptyTaskSetup, paths: { taskDir: '/t', localDir: '/t/local' } });
const { signal: never } = new AbortController();
const tick = () => new Promise<void>((resolve) => setImmediate(resolve));

test('a script returns both outputs and its exit code, with stdin closed and nothing left behind', async () => {
  const exec = session();
  const result = scriptResult(exec, never);
  exec.stdout.write('out\n');
  await tick();
  exec.stderr.write('err\n');
  exec.exit(3);
  assert.deepEqual(await result, { exitCode: 3, output: 'out\nerr\n' });
  assert.equal(exec.stdin.writableEnded, true);
  assert.equal(exec.killed, true);
});

test('excess script output is drained but not kept', async () => {
  const exec = session();
  const result = scriptResult(exec, never);
  for (let i = 0; i < 50; i++) {
    exec.stdout.write('x'.repeat(10_000));
    await tick();
  }
  exec.exit(0);
  const { output } = await result;
  assert.equal(output, 'x'.repeat(maxCheckOutputBytes));
});

test('a script with an unknown exit status counts as failed', async () => {
  const exec = session();
  const result = scriptResult(exec, never);
  exec.exit(0, { error: 'the helper was killed' });
  assert.equal((await result).exitCode, -1);
});

test('a script is killed when the check is aborted, before or while it runs', async () => {
  const exec = session();
  const end = new AbortController();
  const result = scriptResult(exec, end.signal);
  await tick();
  assert.equal(exec.killed, false);
  end.abort(new Error('too long'));
  await assert.rejects(result, /too long/);
  assert.equal(exec.killed, true);
  const late = session();
  await assert.rejects(scriptResult(late, end.signal), /too long/);
  assert.equal(late.killed, true);
});
