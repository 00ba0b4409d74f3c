// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Conditions, diskReserves, type FileSystemUsage } from '#base';
import { VirtualClock } from '#testing';
import { DiskMonitor } from './disk-monitor.ts';
import { diskLevel } from './disk-report.ts';

const gib = 2 ** 30;
const diskOf = (size: number, free: number): FileSystemUsage => ({
  size,
  free,
  available: free,
  inodes: 0,
  inodesFree: 0,
});

test('a disk of any size is alerted before pushes stop, and also for its inodes', () => {
  for (const size of [1, 10, 20, 40, 100, 4000].map((each) => each * gib)) {
    assert.equal(diskLevel(diskOf(size, size * 0.21)), undefined);
    assert.equal(
      diskLevel(diskOf(size, diskReserves(size).images * 1.9)),
      size > 100 * gib ? 'critical' : 'warning',
    );
    assert.equal(diskLevel(diskOf(size, 0)), 'critical');
  }
  assert.equal(diskLevel({ ...diskOf(gib, gib), inodes: 100, inodesFree: 3 }), 'warning');
  assert.equal(diskLevel(diskOf(0, 0)), undefined);
});

test('a file system has one condition, which names its largest users and does not flap', async ({
  signal,
}) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-disk-'));
  const users = ['small', 'large'].map((label) => ({
    label,
    path: join(directory.path, `private-${label}`),
    hidesPath: true,
  }));
  for (const [at, { path }] of users.entries()) {
    await mkdir(path);
    await writeFile(join(path, 'file'), randomBytes((at + 2) * 2 ** 20));
  }
  const clock = new VirtualClock();
  const conditions = new Conditions(clock);
  let percent = 0;
  const monitor = new DiskMonitor({
    clock,
    conditions,
    usage: async () => diskOf(100 * gib, (100 - percent) * gib),
  });

  const kinds = [];
  for (percent of [84.5, 85, 84.5, 83, 95, 99, 98.5, 94.5, 90]) {
    await monitor.check(users, signal);
    kinds.push(conditions.list.map(({ kind }) => kind).join());
  }
  assert.deepEqual(kinds, [
    '',
    'notice',
    'notice',
    '',
    'warning',
    'critical',
    'critical',
    'warning',
    'notice',
  ]);
  assert.match(conditions.list[0]?.fix ?? '', /other files \(90.0 GiB\), large \(3 MiB\), small \(2 MiB\)/);
  assert.doesNotMatch(JSON.stringify(conditions.list), /private/);
});
