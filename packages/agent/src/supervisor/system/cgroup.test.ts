// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AppError } from '#base';
import { VirtualClock } from '#testing';
import { Cgroups, checkCgroupName, findCgroups } from './cgroup.ts';

const hybrid = `24 1 0:22 / /sys/fs/cgroup rw - tmpfs tmpfs rw,mode=755
25 24 0:23 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu
26 24 0:24 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw
`;

test('cgroup v2 is detected alone, alongside v1, and under a path with escaped characters', () => {
  const alone = '29 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw';
  assert.deepEqual(findCgroups(alone), {
    root: '/sys/fs/cgroup/serai.slice',
    parent: 'serai.slice',
    legacy: new Map(),
  });
  assert.deepEqual(findCgroups(hybrid, '/a/b'), {
    root: '/sys/fs/cgroup/unified/a/b',
    parent: '/a/b',
    legacy: new Map([['cpu', '/sys/fs/cgroup/cpu/a/b']]),
  });
  assert.equal(
    findCgroups('29 23 0:26 / /a\\040b\\134c rw - cgroup2 cgroup2 rw').root,
    '/a b\\c/serai.slice',
  );
  assert.equal(findCgroups(hybrid.replaceAll('cgroup2', 'cgroup')).root, undefined);
  assert.deepEqual(findCgroups(''), { root: undefined, parent: 'serai.slice', legacy: new Map() });
});

/** Creates a directory that looks like a cgroup tree in which `name` exists. */
function fakeTree(t: TestContext, name: string): { cgroups: Cgroups; dir: string } {
  const root = mkdtempSync(join(tmpdir(), 'serai-cgroup-'));
  t.after(() => rmSync(root, { recursive: true, maxRetries: 10 }));
  const dir = join(root, name);
  mkdirSync(dir);
  writeFileSync(join(dir, 'cgroup.kill'), '');
  return { cgroups: new Cgroups({ root }, { clock: new VirtualClock() }), dir };
}

test('a cgroup is created, read and killed through its files', async (t) => {
  const { cgroups, dir } = fakeTree(t, 'task-1');
  assert.equal(await cgroups.create('task-1'), dir);
  writeFileSync(join(dir, 'cgroup.procs'), '12\n34\n');
  writeFileSync(join(dir, 'cpu.stat'), 'usage_usec 4000\nuser_usec 1500\nsystem_usec 2500\n');
  assert.deepEqual(await cgroups.pids(dir), [12, 34]);
  assert.deepEqual(await cgroups.cpuTime(dir), { userMs: 1.5, systemMs: 2.5 });
  await cgroups.kill(dir);
  assert.equal(readFileSync(join(dir, 'cgroup.kill'), 'utf8'), '1');
});

test('no cgroup is used if the kernel lacks cgroup.kill', async (t) => {
  const { cgroups } = fakeTree(t, 'other');
  // A plain directory has no cgroup.kill, like a cgroup before Linux 5.14.
  assert.equal(await cgroups.create('task-1'), undefined);
});

test('no cgroup is used if none can be created, and calls on a missing cgroup are harmless', async () => {
  for (const root of [undefined, '/proc/no/such/place']) {
    const cgroups = new Cgroups({ root }, { clock: new VirtualClock() });
    assert.equal(await cgroups.create('task-1'), undefined);
    const gone = '/proc/no/such/place/task-1';
    await cgroups.kill(gone);
    assert.deepEqual(await cgroups.pids(gone), []);
    assert.equal(await cgroups.cpuTime(gone), undefined);
    await cgroups.remove(gone);
  }
});

test('a cgroup name that is a path is rejected', async () => {
  const cgroups = new Cgroups({ root: '/sys/fs/cgroup' }, { clock: new VirtualClock() });
  await assert.rejects(cgroups.create('../x'), AppError);
});

test('a cgroup name must be a single plain directory name', () => {
  for (const name of ['task-1', 'a.b_c-D9']) checkCgroupName(name);
  for (const name of ['', '.', '..', '.x', 'a/b', 'a b', 'x'.repeat(300), 'a\0'])
    assert.throws(() => checkCgroupName(name), AppError);
});

test('a container has a cgroup in each hierarchy, and limits and usage use the version with the controller', async (t) => {
  const base = mkdtempSync(join(tmpdir(), 'serai-cgroup-'));
  t.after(() => rmSync(base, { recursive: true, maxRetries: 10 }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(base, path)), { recursive: true });
    writeFileSync(join(base, path), text);
  };
  const clock = new VirtualClock();
  const legacy = new Map([
    ['cpu', join(base, 'cpu')],
    ['cpuacct', join(base, 'cpu')],
    ['memory', join(base, 'memory/p')],
  ]);
  const mixed = new Cgroups({ root: join(base, 'v2'), parent: 'p', legacy }, { clock });
  assert.deepEqual(mixed.forRuntime('t'), {
    name: '/p/t',
    path: join(base, 'v2/t'),
    others: [join(base, 'cpu/t'), join(base, 'memory/p/t')],
    memoryEvents: join(base, 'memory/p/t/memory.oom_control'),
    canLimitSwap: false,
  });
  write('memory/memory.memsw.limit_in_bytes', '0\n');
  assert.equal(mixed.forRuntime('t')?.canLimitSwap, true);
  write('cpu/t/cpuacct.stat', 'user 100\nsystem 50\n');
  write('cpu/t/cpu.stat', 'nr_periods 9\nnr_throttled 3\nthrottled_time 2000000\n');
  write('memory/p/t/memory.stat', 'cache 10\nrss 20\nswap 0\nmapped_file 5\n');
  write('memory/p/t/memory.usage_in_bytes', '40\n');
  write('memory/p/t/memory.max_usage_in_bytes', '60\n');
  const memory = { usage: 40, maxUsage: 60, rss: 20, cache: 10, swap: 0, mappedFile: 5 };
  const cpu = { userMs: 1000, systemMs: 500 };
  assert.deepEqual(await mixed.usage(join(base, 'v2/t')), {
    cpu,
    memory,
    throttledPeriods: 3,
    throttledMs: 2,
  });

  const unified = new Cgroups({ root: join(base, 'v2') }, { clock });
  assert.equal(unified.forRuntime('t')?.memoryEvents, join(base, 'v2/t/memory.events'));
  write('v2/t/cpu.stat', 'user_usec 1000000\nsystem_usec 500000\nnr_throttled 3\nthrottled_usec 2000\n');
  write('v2/t/memory.stat', 'anon 20\nfile 10\nfile_mapped 5\n');
  write('v2/t/memory.current', '40\n');
  write('v2/t/memory.peak', '60\n');
  assert.deepEqual(await unified.usage(join(base, 'v2/t')), {
    cpu,
    memory,
    throttledPeriods: 3,
    throttledMs: 2,
  });
  assert.equal(new Cgroups({ root: undefined }, { clock }).forRuntime('t'), undefined);
});
