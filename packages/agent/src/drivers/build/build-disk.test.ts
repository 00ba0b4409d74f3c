// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMountInfo } from '#base';
import { pathsOfDisk } from './build-disk.ts';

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
