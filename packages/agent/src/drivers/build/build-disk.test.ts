// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs, parseMountInfo } from '#base';
import { pathsOfDisk, removeOldDisks } from './build-disk.ts';

test("only a build's own disk is unmounted, never the file system around its mount point", () => {
  const table = [
    ['/', '/dev/loop0'],
    ['/run/builds/a', '/dev/loop1'],
    ['/run/builds/b', '/dev/loop10'],
    ['/run/builds/bound', '/dev/sda1'],
    ['/data/a/image', '/dev/loop1'],
  ];
  const mounts = parseMountInfo(table.map(([at, from]) => `1 1 7:0 / ${at} rw - ext4 ${from} rw`).join('\n'));
  assert.deepEqual(pathsOfDisk(mounts, '/run/builds/a'), ['/data/a/image', '/run/builds/a']);
  assert.deepEqual(pathsOfDisk(mounts, '/run/builds/unmounted'), []);
  assert.deepEqual(pathsOfDisk(mounts, '/run/builds/bound'), []);
});

test('a disk is deleted after 14 days without a build', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-disks-'));
  t.after(() => rm(directory, { recursive: true }));
  for (const [name, day] of Object.entries({ old: 5, recent: 7 })) {
    await writeFile(join(directory, name), '');
    await utimes(join(directory, name), new Date(day * dayMs), new Date(day * dayMs));
  }
  await removeOldDisks(directory, 20 * dayMs);
  assert.deepEqual(await readdir(directory), ['recent']);
});
