// SPDX-License-Identifier: MPL-2.0
// Tests tasks started by a Nomad client, whose executor is the parent process and serves gRPC.

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http2';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { findProcess, superviseAdoptedTasks } from '#supervisor';
import { until } from '#testing';
import { TaskSandbox } from '../../conformance/drivers/task-sandbox.ts';

const started = (child: ChildProcess): { pid: number; startTicks: number } =>
  findProcess(child.pid ?? 0) ?? assert.fail('it does not run');

/** Simulates `nomad executor`, whose Wait call returns when the process has exited. */
async function executorOf(t: TestContext, child: ChildProcess, socket: string): Promise<void> {
  const ended = new Promise<number>((resolve) => child.once('exit', (code) => resolve(code ?? 0)));
  const server = createServer();
  server.on('stream', async (stream, headers) => {
    stream.on('error', () => {});
    stream.resume();
    const isWait = String(headers[':path']).endsWith('Executor/Wait');
    const process = isWait ? Buffer.from([0x0a, 4, 0x08, 1, 0x10, await ended]) : Buffer.alloc(0);
    const head = Buffer.alloc(5);
    head.writeUInt32BE(process.length, 1);
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(Buffer.concat([head, process]));
  });
  await new Promise<void>((resolve) => server.listen(socket, resolve));
  t.after(() => server.close());
}

test('a task adopted from Nomad can be signaled and waited for like a native task', async (t) => {
  const sandbox = new TaskSandbox(t);
  const stateDir = join(sandbox.base, 'adopted');
  const socket = join(sandbox.base, 'executor');
  const task = spawn('sh', ['-c', 'trap "exit 7" TERM; while :; do sleep 0.05; done'], { detached: true });
  const executor = spawn('sleep', ['60']);
  t.after(() => [task, executor].map((child) => child.kill('SIGKILL')));
  await executorOf(t, task, socket);
  const held = superviseAdoptedTasks(
    [{ ...started(task), stateDir, executor: { ...started(executor), socket }, logger: undefined }],
    systemClock,
  );
  await until(() => existsSync(join(stateDir, 'pid')));
  const found = await sandbox.supervisor().attach(stateDir);
  assert.deepEqual([found.pid, found.isRunning()], [task.pid, true]);
  await found.signal(15);
  assert.equal((await found.wait()).exitCode, 7);
  await held;
  const later = await sandbox.supervisor().attach(stateDir);
  assert.equal(later.isRunning(), false);
  assert.equal((await later.wait()).exitCode, 7, 'an agent that starts later knows it as well');
  await until(() => executor.signalCode !== null);
});

test("an adopted task in its executor's session is killed once it is unsupervised, so that it never runs twice", async (t) => {
  const sandbox = new TaskSandbox(t);
  const stateDir = join(sandbox.base, 'adopted');
  const executor = spawn('sh', ['-c', 'sleep 60 & echo $!; wait'], { detached: true });
  const pid = Number(String((await once(executor.stdout, 'data'))[0]));
  const task = findProcess(pid) ?? assert.fail('it does not run');
  t.after(() => findProcess(pid) && process.kill(pid, 'SIGKILL'));
  // Nothing listens on the socket, so supervision ends without an exit status.
  const socket = join(sandbox.base, 'executor');
  await superviseAdoptedTasks(
    [{ ...task, stateDir, executor: { ...started(executor), socket }, logger: undefined }],
    systemClock,
  );
  const found = await sandbox.supervisor().attach(stateDir);
  assert.equal((await found.wait()).exitCode, -1);
  await until(() => findProcess(pid) === undefined);
});
