// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { mustRunProgram, runProgram } from './program.ts';

test('a program gets its input and environment, and may exit with any code', async () => {
  const options = { input: 'in', env: { A: 'a' } };
  const result = await runProgram('/bin/sh', ['-c', 'cat; echo $A$HOME >&2; exit 3'], options);
  assert.deepEqual(result, { exitCode: 3, stdout: 'in', stderr: 'a\n' });
});

test("a failure reads like that of Node's execFile, and leaves no timer", async () => {
  const args = ['-c', 'echo no >&2; exit 1'];
  const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;
  const before = timers();
  for (const file of ['/no/such/program', 'sh']) {
    const failure = await mustRunProgram(file, args, { timeoutMs: 60_000 }).catch(String);
    assert.equal(failure, await promisify(execFile)(file, args).catch(String));
  }
  assert.equal(timers(), before);
});

test('a timeout ends a program whose child keeps its output open', async () => {
  const { exitCode } = await runProgram('sh', ['-c', 'yes & wait'], { timeoutMs: 100 });
  assert.equal(exitCode, -1);
});

test('excess output is dropped', async () => {
  const { exitCode, stdout } = await runProgram('head', ['-c', '4000000', '/dev/zero']);
  assert.deepEqual([exitCode, Math.round(stdout.length / 1e6)], [0, 1]);
});

test('a program that must succeed fails if its output may be cut off', async () => {
  const print = (bytes: number) => mustRunProgram('head', ['-c', `${bytes}`, '/dev/zero']);
  assert.equal((await print(1_000_000)).stdout.length, 1_000_000);
  await assert.rejects(print(3_000_000), /head printed too much/);
});
