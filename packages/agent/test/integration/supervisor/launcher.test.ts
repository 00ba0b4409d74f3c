// SPDX-License-Identifier: MPL-2.0
// Tests the process that launches helpers for the agent: it is small, is inaccessible to others and never outlives the
// agent.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { eventually } from '../../conformance/drivers/task-sandbox.ts';
import { never, rawExec } from './fixture.ts';

const agentProgram = fileURLToPath(new URL('./fixtures/agent.ts', import.meta.url));

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly args: readonly string[];
}

function processes(): Process[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      try {
        const args = readFileSync(`/proc/${name}/cmdline`, 'utf8').split('\0').slice(0, -1);
        const stat = readFileSync(`/proc/${name}/stat`, 'utf8');
        const parent = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]);
        return [{ pid: Number(name), parent, args }];
      } catch {
        return []; // it has ended meanwhile
      }
    });
}

function launchersOf(agent: number): Process[] {
  return processes().filter(({ parent, args }) => parent === agent && args[1] === 'launcher');
}

test('one launcher starts all helpers and leaves no file through which others could reach it', async (t) => {
  const { driver, sh, sandbox } = rawExec(t);
  // Earlier test files in this process may have left launchers running.
  const before = new Set(launchersOf(process.pid).map(({ pid }) => pid));
  const ids = await Promise.all([1, 2, 3].map(() => sh('exit 3')));
  for (const id of ids) assert.equal((await driver.wait(id, never)).exitCode, 3);
  assert.equal(launchersOf(process.pid).filter(({ pid }) => !before.has(pid)).length, 1);
  assert.deepEqual(readdirSync(join(sandbox.base, 'cache')), []);
});

test('a killed launcher is replaced, and the tasks that it started keep running', async (t) => {
  const { driver, sh } = rawExec(t);
  const before = new Set(launchersOf(process.pid).map(({ pid }) => pid));
  const first = await sh('sleep 1000');
  const [launcher] = launchersOf(process.pid).filter(({ pid }) => !before.has(pid));
  process.kill(launcher?.pid ?? 0, 'SIGKILL');
  const second = await sh('exit 4');
  assert.equal((await driver.wait(second, never)).exitCode, 4);
  await driver.signal(first, 'SIGTERM');
  assert.equal((await driver.wait(first, never)).signal, 15);
});

test('the launcher retains no environment, files or secrets from its tasks or the agent', async (t) => {
  const { sh } = rawExec(t);
  await sh('sleep 1000', { env: { TOKEN: 'very-secret-word' } });
  for (const { pid } of launchersOf(process.pid)) {
    assert.equal(readFileSync(`/proc/${pid}/environ`, 'utf8'), '');
    const files = readdirSync(`/proc/${pid}/fd`);
    assert.ok(files.length <= 4, `open: ${files}`);
    const maps = readFileSync(`/proc/${pid}/maps`, 'utf8')
      .split('\n')
      .filter((line) => / rw/.test(line));
    for (const line of maps) {
      const [from = 0, to = 0] = (line.split(' ')[0] ?? '').split('-').map((at) => Number.parseInt(at, 16));
      assert.ok(!readMemory(pid, from, to).includes('very-secret-word'));
    }
  }
});

function readMemory(pid: number, from: number, to: number): Buffer {
  const file = openSync(`/proc/${pid}/mem`, 'r');
  try {
    const buffer = Buffer.alloc(to - from);
    readSync(file, buffer, 0, buffer.length, from);
    return buffer;
  } finally {
    closeSync(file);
  }
}

test('the launcher exits with the agent, even after kill -9, and the task keeps running', async (t) => {
  const { sandbox, driver } = rawExec(t);
  const task = sandbox.task(driver, { config: { command: '/bin/sleep', args: ['1000'] } });
  const argument = JSON.stringify({ cacheDir: join(sandbox.base, 'cache'), noCgroups: true, task });
  const agent = spawn(process.execPath, [agentProgram, argument], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => agent.kill('SIGKILL'));
  const handle = await new Promise<string>((resolve) =>
    agent.stdout.once('data', (data) => resolve(`${data}`)),
  );
  const [launcher] = launchersOf(agent.pid ?? 0);
  assert.ok(launcher);
  agent.kill('SIGKILL');
  await eventually('the end of the launcher', () => !processes().some(({ pid }) => pid === launcher.pid));
  await driver.recover(task, JSON.parse(handle));
  await driver.signal(task.id, 'SIGKILL');
  assert.equal((await driver.wait(task.id, never)).signal, 9);
});
