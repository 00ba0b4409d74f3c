// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { removePidFile, runningProcess, writePidFile } from './pid-file.ts';
import { processIdentity } from './process-identity.ts';

async function file(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'serai-pid-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  return join(directory, 'serai.pid');
}

/**
 * Returns a lookup from the PID of a running process to the identity that distinguishes it from other processes with
 * that PID.
 */
const lives = (known: Record<number, string>) => (pid: number) => known[pid];

test('the first line is the PID, as other tools expect', async (t) => {
  const path = await file(t);
  const agent = { pid: 41, identity: '1000 boot-a' };
  await writePidFile(path, agent);
  assert.equal(await readFile(path, 'utf8'), '41\n1000 boot-a\n');
  assert.deepEqual(await runningProcess(path, lives({ 41: '1000 boot-a' })), agent);
  await removePidFile(path, agent);
  assert.equal(await runningProcess(path, lives({ 41: '1000 boot-a' })), undefined);
  assert.deepEqual(await readdir(join(path, '..')), [], 'no temporary file is left');
});

test('a PID that another process has reused is ignored', async (t) => {
  const path = await file(t);
  await writePidFile(path, { pid: 41, identity: '1000 boot-a' });
  assert.equal(await runningProcess(path, lives({ 41: '9999 boot-a' })), undefined);
  assert.equal(await runningProcess(path, lives({ 41: '1000 boot-b' })), undefined);
  assert.equal(await runningProcess(path, lives({})), undefined);
});

test("of two concurrent starts one reports the other, and a dead process's file is replaced", async (t) => {
  const path = await file(t);
  const first = { pid: 41, identity: '1000 boot-a' };
  const second = { pid: 42, identity: '1001 boot-a' };
  await writePidFile(path, first, lives({}));
  const both = lives({ 41: first.identity, 42: second.identity });
  await assert.rejects(writePidFile(path, second, both), /an agent with pid 41 is already running/);
  await removePidFile(path, second);
  assert.deepEqual(await runningProcess(path, both), first, 'nobody removes the file of another');
  await writePidFile(path, second, lives({ 42: second.identity }));
  assert.deepEqual(await runningProcess(path, both), second);
});

test('a truncated or foreign PID file is ignored', async (t) => {
  const path = await file(t);
  for (const text of ['', '41', '41\n', 'x\n1 b\n', '41\n1 b', '99999999999\n1 b\n']) {
    await writeFile(path, text);
    assert.equal(await runningProcess(path, () => '1 b'), undefined, JSON.stringify(text));
  }
});

test('the current process has an identity, and an unused PID has none', () => {
  const own = processIdentity(process.pid);
  assert.match(own ?? '', /^\d+ [0-9a-f-]{36}$/);
  assert.equal(processIdentity(process.pid), own);
  assert.equal(processIdentity(2 ** 22 + 1), undefined);
});
