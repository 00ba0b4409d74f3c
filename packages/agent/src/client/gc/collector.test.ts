// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { make, ReschedulePolicy } from '@serai/api';
import { AppError, Notifier, nullLogger } from '#base';
import { diskSetAsideReason } from '#model';
import { ClientHarness, fakeAlloc, fakeTask } from '#testing';
import { OrphanReaper } from '../allocs/orphans.ts';

async function endedAllocs(bench: ClientHarness, names: readonly string[]): Promise<string[]> {
  const ids: string[] = [];
  for (const name of names) {
    const alloc = fakeAlloc([fakeTask(name)], { job: { Type: 'batch' } });
    ids.push(alloc.ID);
    bench.server.put(alloc);
    await bench.untilStatus(alloc.ID, 'running');
    bench.tasks.exit(name, 0);
    await bench.untilStatus(alloc.ID, 'complete');
  }
  return ids;
}

test('on a full disk, terminal allocations are collected, oldest first, until there is enough space', async (t) => {
  const bench = await ClientHarness.create(t);
  const ids = await endedAllocs(bench, ['a', 'b', 'c']);
  const running = fakeAlloc([fakeTask('d')]);
  bench.server.put(running);
  await bench.untilStatus(running.ID, 'running');
  const roomy = bench.host.disk;
  // The disk is full until two allocations have been removed.
  bench.host.usage = async () =>
    bench.client.allocationCount > 2 ? { ...roomy, free: 5 * 1024 ** 3, available: 1024 ** 3 } : roomy;
  await bench.pass(61_000);
  await bench.until(() => bench.client.allocationCount === 2);
  await bench.pass(61_000);
  assert.equal(bench.client.allocationCount, 2);
  assert.deepEqual((await readdir(join(bench.dir, 'alloc'))).toSorted(), [ids[2], running.ID].toSorted());
});

test('on a disk that stays full, collection ends without removing a running allocation', async (t) => {
  const bench = await ClientHarness.create(t);
  await endedAllocs(bench, ['a']);
  const running = fakeAlloc([fakeTask('d')]);
  bench.server.put(running);
  await bench.untilStatus(running.ID, 'running');
  bench.host.disk = { ...bench.host.disk, inodesFree: 1 };
  await bench.pass(61_000);
  await bench.until(() => bench.client.allocationCount === 1);
  await bench.pass(61_000);
  assert.equal(bench.client.allocationCount, 1);
  assert.equal(bench.tasks.of('d').stopped, undefined);
});

test('only orphaned processes are killed', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'serai-orphans-'));
  t.after(() => rm(root, { recursive: true, force: true, maxRetries: 10 }));
  for (const path of ['known/web', 'lost/web', 'lost/done', 'empty'])
    await mkdir(join(root, path), { recursive: true });
  const killed: string[] = [];
  const process = (path: string, runs: boolean) => ({
    pid: 1,
    isRunning: () => runs,
    kill: async () => {
      killed.push(path);
    },
    release: () => {},
  });
  const attach = async (path: string) => {
    const name = path.slice(root.length + 1);
    if (name === 'lost/web') return process(name, true);
    if (name === 'lost/done') return process(name, false);
    throw new AppError('not-found', 'nothing is known of the task');
  };
  const orphans = new OrphanReaper({ supervisor: { attach: attach as never }, log: nullLogger });
  await orphans.sweep(root, (id) => id === 'known');
  assert.deepEqual(killed, ['lost/web']);
  assert.deepEqual(await readdir(root), ['known']);
  await orphans.reap(join(root, 'known/web'));
  await new OrphanReaper({ supervisor: undefined, log: nullLogger }).reap(join(root, 'known/web'));
});

test('a notifier wakes all waiters once and drops canceled ones', async () => {
  const notifier = new Notifier();
  const gone = new AbortController();
  const woken: string[] = [];
  const first = notifier.next().then(() => woken.push('first'));
  const second = notifier.next(gone.signal);
  gone.abort(new Error('gave up'));
  await assert.rejects(second, /gave up/);
  await assert.rejects(notifier.next(gone.signal), /gave up/);
  notifier.notify();
  await first;
  notifier.notify();
  assert.deepEqual(woken, ['first']);
});

test('on a full disk, a sticky disk is kept for the replacement, but not indefinitely', async (t) => {
  const bench = await ClientHarness.create(t);
  const group = {
    EphemeralDisk: { Sticky: true, SizeMB: 10, Migrate: false },
    ReschedulePolicy: make(ReschedulePolicy, { Unlimited: true, Delay: 30e9, MaxDelay: 600e9 }),
  };
  const failed = fakeAlloc([fakeTask('failed')], { group });
  const stopped = fakeAlloc([fakeTask('stopped')], { group });
  for (const alloc of [failed, stopped]) {
    bench.server.put(alloc);
    await bench.untilStatus(alloc.ID, 'running');
  }
  await writeFile(join(bench.dir, 'alloc', failed.ID, 'alloc/data/db'), 'rows');
  bench.tasks.exit('failed', 1);
  bench.server.stop(stopped.ID);
  await bench.untilStatus(failed.ID, 'failed');
  await bench.untilStatus(stopped.ID, 'complete');
  await endedAllocs(bench, ['plain']);
  bench.host.disk = { ...bench.host.disk, inodesFree: 1 };
  const remain = async (ms: number, ids: readonly string[]): Promise<void> => {
    await bench.pass(ms);
    await bench.until(() => bench.client.allocationCount <= ids.length);
    assert.deepEqual((await readdir(join(bench.dir, 'alloc'))).toSorted(), ids.toSorted());
  };
  await remain(61_000, [failed.ID, stopped.ID]);
  await remain(360_000, [failed.ID]);
  const next = { ...fakeAlloc([fakeTask('next')], { group }), PreviousAllocation: failed.ID };
  bench.server.put(next);
  await bench.untilStatus(next.ID, 'running');
  await remain(61_000, [next.ID]);
  assert.deepEqual(await readdir(join(bench.dir, 'alloc', next.ID, 'alloc/data')), ['db']);
});

test('on a full disk, the disk that a canary has set aside is kept', async (t) => {
  const bench = await ClientHarness.create(t);
  const group = { EphemeralDisk: { Sticky: true, SizeMB: 10, Migrate: false } };
  const old = fakeAlloc([fakeTask('old')], { group, alloc: { DesiredDescription: diskSetAsideReason } });
  bench.server.put(old);
  await bench.untilStatus(old.ID, 'running');
  bench.server.stop(old.ID);
  await bench.untilStatus(old.ID, 'complete');
  await bench.pass(360_000);
  await endedAllocs(bench, ['plain']);
  bench.host.disk = { ...bench.host.disk, inodesFree: 1 };
  await bench.pass(61_000);
  await bench.until(() => bench.client.allocationCount <= 1);
  assert.deepEqual(await readdir(join(bench.dir, 'alloc')), [old.ID]);
});
