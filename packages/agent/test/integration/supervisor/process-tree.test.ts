// SPDX-License-Identifier: MPL-2.0
// All processes that a task starts are killed when the task stops.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '#base';
import { eventually, processesWith } from '../../conformance/drivers/task-sandbox.ts';
import { isRoot, never, openDriver, rawExec } from './fixture.ts';

/**
 * Returns a command that waits forever and can be found by the marker. It is a shell loop, because `sleep` accepts no
 * extra arguments.
 */
const waiting = (marker: string): string => `/bin/sh -c "while :; do sleep 0.05; done" ${marker}`;

/** Returns a script that starts children, grandchildren that leave the session, and orphaned daemons. */
function treeScript(marker: string): string {
  return [
    `${waiting(marker)} &`,
    `setsid ${waiting(marker)} &`,
    `(setsid ${waiting(marker)} & ) &`,
    `/bin/sh -c 'setsid ${waiting(marker)} & exec ${waiting(marker)}' &`,
  ].join('\n');
}

for (const noCgroups of [false, true]) {
  const way = noCgroups ? 'without cgroups' : 'with cgroups';

  test(`a stop leaves no descendant (${way})`, async (t) => {
    const { driver, sh } = rawExec(t, { noCgroups });
    const marker = randomUUID();
    const id = await sh(`trap : TERM\n${treeScript(marker)}\nwhile :; do sleep 0.05; done`);
    await eventually('all five run', () => processesWith(`done ${marker}`).length >= 5);
    await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 100 });
    assert.deepEqual(processesWith(marker), []);
    assert.equal((await driver.wait(id, never)).signal, 9);
  });

  test(`processes that outlive the main process are killed, and the result is the main process's (${way})`, async (t) => {
    const { driver, sh } = rawExec(t, { noCgroups });
    const marker = randomUUID();
    const id = await sh(`${treeScript(marker)}\nsleep 0.2; exit 5`);
    assert.equal((await driver.wait(id, never)).exitCode, 5);
    assert.deepEqual(processesWith(marker), []);
  });

  test(`killing the supervisor kills the task, and the result reports it (${way})`, async (t) => {
    const { driver, sh, sandbox } = rawExec(t, { noCgroups });
    const marker = randomUUID();
    // Without cgroups, only processes in the task's session can be found again.
    const sessionOnly = noCgroups || !isRoot;
    const script = sessionOnly ? `${waiting(marker)} &` : treeScript(marker);
    const id = await sh(`${script}\nexec ${waiting(marker)}`);
    await eventually('all run', () => processesWith(`done ${marker}`).length >= (sessionOnly ? 2 : 5));
    const [supervisor = 0] = sandbox.supervisorsLeft();
    process.kill(supervisor, 'SIGKILL');
    const result = await driver.wait(id, never);
    assert.equal(result.error, 'supervisor was killed; exit status unknown');
    assert.notEqual(result.exitCode, 0);
    await eventually('nothing is left', () => processesWith(marker).length === 0);
    await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 60_000 });
    await driver.destroy(id);
  });

  test(`a fork storm is killed (${way})`, async (t) => {
    const { driver, sh } = rawExec(t, { noCgroups });
    const marker = randomUUID();
    const id = await sh(`while :; do /bin/sh -c 'sleep 0.2' ${marker} & sleep 0.005; done`);
    await eventually('some run', () => processesWith(marker).length > 10);
    await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 1000 });
    assert.deepEqual(processesWith(marker), []);
  });
}

test('a stopped (SIGSTOP) task can be killed', async (t) => {
  const { driver, run } = rawExec(t);
  const marker = randomUUID();
  const id = await run(['/bin/sh', '-c', 'while :; do sleep 1; done', marker]);
  await driver.signal(id, 'SIGSTOP');
  const [pid] = processesWith(marker);
  await eventually('it is stopped', () => readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') T '));
  await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 100 });
  assert.equal((await driver.wait(id, never)).signal, 9);
});

test('a frozen supervisor is killed with its task after the grace period', async (t) => {
  const { driver, run, sandbox } = rawExec(t, { killGraceMs: 200 });
  const id = await run(['sleep', '1000']);
  const [supervisor = 0] = sandbox.supervisorsLeft();
  process.kill(supervisor, 'SIGSTOP');
  await driver.stop(id, { signal: 'SIGTERM', timeoutMs: 100 });
  assert.match((await driver.wait(id, never)).error ?? '', /supervisor was killed/);
});

test('signals that normally terminate a process do not terminate a supervisor', async (t) => {
  const { driver, run, sandbox } = rawExec(t);
  const id = await run(['sleep', '1000']);
  const [supervisor = 0] = sandbox.supervisorsLeft();
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGPIPE', 'SIGUSR1', 'SIGALRM'] as const)
    process.kill(supervisor, signal);
  await driver.signal(id, 'SIGUSR2');
  assert.equal((await driver.wait(id, never)).signal, 12);
});

test('memory and CPU usage cover all processes of the task', async (t) => {
  const { driver, sh } = rawExec(t);
  const id = await sh('/bin/sh -c "while :; do :; done" & wait');
  const usage = await (async () => {
    for (;;) {
      // The kernel counts in ticks of a few milliseconds.
      await systemClock.sleep(50);
      const next = await driver.stats(id);
      const busy = Object.values(next.Pids ?? {}).some((one) => (one.CpuStats?.Percent ?? 0) > 0);
      if (Object.keys(next.Pids ?? {}).length === 2 && busy) return next;
    }
  })();
  assert.ok((usage.ResourceUsage?.MemoryStats?.RSS ?? 0) > 100_000);
  const cpu = usage.ResourceUsage?.CpuStats;
  assert.ok(cpu && cpu.Percent > 0);
  assert.ok(Math.abs(cpu.TotalTicks - (cpu.Percent / 100) * 2000) < 0.01);
  await driver.destroy(id);
});

test('the supervisor is far below its memory budget', async (t) => {
  const { run, sandbox } = rawExec(t);
  await run(['sleep', '1000'], { env: { BIG: 'x'.repeat(100_000) } });
  const [supervisor = 0] = sandbox.supervisorsLeft();
  const rssKb = Number(
    /^Rss:\s+(\d+) kB/m.exec(readFileSync(`/proc/${supervisor}/smaps_rollup`, 'utf8'))?.[1],
  );
  assert.ok(rssKb > 0 && rssKb < 1024, `${rssKb} kB`);
});

test('a task is killed when its state directory is removed, because no agent could recover it', async (t) => {
  const { driver, sandbox, run } = rawExec(t);
  const id = await run(['/bin/sleep', '1000']);
  rmSync(join(sandbox.base, 'state'), { recursive: true });
  assert.equal((await driver.wait(id, never)).exitCode, -1, 'nobody can tell how');
});

test('a task cannot be recovered from a copy of its state directory, and the original is unaffected', async (t) => {
  const { driver, sandbox, run } = rawExec(t);
  const task = sandbox.task(driver, { config: { command: '/bin/sleep', args: ['1000'] } });
  const { handle } = await driver.start(task);
  const copy = join(sandbox.base, 'copy');
  execFileSync('cp', ['-a', task.paths.stateDir, copy]);
  const other = openDriver(sandbox);
  const copied = { ...task, paths: { ...task.paths, stateDir: copy } };
  await assert.rejects(other.recover(copied, handle), /is not running on this host/);
  await driver.signal(task.id, 'SIGTERM');
  assert.equal((await driver.wait(task.id, never)).signal, 15);
  await run(['/bin/true']);
});
