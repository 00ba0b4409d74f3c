// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileSystemUsage } from '#base';
import { type AllocUsage, evictionMessage, planEvictions, pressuresOf } from './eviction-plan.ts';

const mib = 1024 * 1024;

function disk(availableMb: number, rest: Partial<FileSystemUsage> = {}): FileSystemUsage {
  const available = availableMb * mib;
  return { size: 100_000 * mib, free: available, available, inodes: 6e6, inodesFree: 5e6, ...rest };
}

function alloc(id: string, usedMb: number, rest: Partial<AllocUsage> = {}): AllocUsage {
  const usage = { id, sizeMb: 300, bytes: usedMb * mib, inodes: 10, complete: true, ...rest };
  return { recent: { bytes: usage.bytes, inodes: usage.inodes }, ...usage };
}

const evicted = (usage: FileSystemUsage, ...allocs: AllocUsage[]): string[] =>
  planEvictions(usage, allocs).map((eviction) => eviction.alloc.id);

test('an allocation above its size is not evicted for what others have written', () => {
  const idle = alloc('idle', 5000, { recent: { bytes: mib, inodes: 1 } });
  assert.deepEqual(evicted(disk(500), idle), [], 'a volume or an image has filled the disk');
  assert.deepEqual(evicted(disk(500), idle, alloc('large', 9000, { sizeMb: 10_000 })), []);
  assert.deepEqual(evicted(disk(0), idle, alloc('writer', 900)), ['writer']);
});

test('pressure starts below 10% of the bytes or 5% of the inodes, and later on large disks', () => {
  for (const [usage, expected] of [
    [disk(1024), []],
    [disk(1023), ['bytes']],
    [disk(100, { size: 1000 * mib }), []],
    [disk(99, { size: 1000 * mib }), ['bytes']],
    [disk(5000, { inodesFree: 100_000 }), []],
    [disk(5000, { inodesFree: 99_999 }), ['inodes']],
    [disk(5000, { inodes: 1000, inodesFree: 50 }), []],
    [disk(0, { size: 0, inodes: 0, inodesFree: 0 }), []],
  ] as const)
    assert.deepEqual(
      pressuresOf(usage).map(({ resource }) => resource),
      expected,
    );
});

test('nothing is evicted without pressure', () => {
  assert.deepEqual(evicted(disk(2000), alloc('a', 90_000), alloc('b', 1, { complete: false })), []);
});

test('an allocation within its size is never evicted', () => {
  assert.deepEqual(evicted(disk(0), alloc('a', 90_000, { sizeMb: 90_000 }), alloc('b', 300)), []);
});

test('the allocation furthest above its size goes first, and others stay once that is enough', () => {
  const large = alloc('large', 52_000, { sizeMb: 50_000 });
  assert.deepEqual(evicted(disk(0), large, alloc('small', 900), alloc('filler', 9000)), ['filler']);
});

test('several allocations are evicted if one is not enough', () => {
  const allocs = [500, 510, 520, 490, 480].map((mb) => alloc(String(mb), mb));
  assert.deepEqual(evicted(disk(0), ...allocs), ['520', '510']);
});

test('a small excess is not evicted when the disk is full for another reason', () => {
  assert.deepEqual(evicted(disk(0), alloc('a', 400), alloc('b', 350)), []);
});

test('a filler is evicted from a disk that stays under pressure without it', () => {
  assert.deepEqual(evicted(disk(0), alloc('filler', 800), alloc('b', 350)), ['filler']);
});

test('inode pressure evicts by the number of files, and no allocation twice', () => {
  const files = alloc('files', 0, { inodes: 500_000 });
  assert.deepEqual(evicted(disk(5000, { inodesFree: 0 }), alloc('bytes', 9000), files), ['files']);
  assert.deepEqual(evicted(disk(0), files), []);
  assert.deepEqual(evicted(disk(0, { inodesFree: 0 }), alloc('both', 9000, { inodes: 500_000 })), ['both']);
});

test('a tree that could not be measured does not hide a filler', () => {
  assert.deepEqual(evicted(disk(0), alloc('a', 900), alloc('deep', 2, { complete: false })), ['deep']);
});

test('the message names usage, limit and fix', () => {
  assert.match(
    evictionMessage({ alloc: alloc('a', 900), resource: 'bytes' }),
    /used 900 MB, more than its ephemeral_disk size of 300 MB.*Raise ephemeral_disk/,
  );
  assert.match(
    evictionMessage({ alloc: alloc('a', 0, { inodes: 90_000 }), resource: 'inodes' }),
    /had 90000 files, more than the 76800 allowed/,
  );
  assert.match(
    evictionMessage({ alloc: alloc('a', 2, { complete: false }), resource: 'bytes' }),
    /too deeply nested/,
  );
});
