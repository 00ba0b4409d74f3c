// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable, readdir, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { dayMs, must, systemClock } from '#base';
import { BuildExport, pruneExports } from './exports.ts';

async function writeBlob(layout: string, name: string, bytes = 1): Promise<void> {
  await mkdir(join(layout, 'blobs/sha256'), { recursive: true });
  await writeFile(join(layout, 'blobs/sha256', name), Buffer.alloc(bytes));
}

test('two commands never share an export, and one of theirs is kept for the next', async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), 'serai-exports-'));
  const take = async (): Promise<BuildExport> =>
    must(await BuildExport.take('web', { XDG_CACHE_HOME: home.path }), 'export');
  const earlier = await take();
  await writeBlob(earlier.directory, 'base');
  await earlier[Symbol.asyncDispose]();

  const first = await take();
  const second = await take();
  assert.deepEqual(await readdir(join(first.directory, 'blobs/sha256')), ['base']);
  assert.deepEqual(await readdir(second.directory), []);
  await writeBlob(second.directory, 'other');
  await first[Symbol.asyncDispose]();
  assert.deepEqual(await readdir(join(second.directory, 'blobs/sha256')), ['other']);
  await second[Symbol.asyncDispose]();
  assert.equal((await readdir(dirname(first.directory))).length, 1);
});

test('without a writable cache directory, nothing is exported', async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), 'serai-exports-'));
  await writeFile(join(home.path, 'file'), '');
  for (const env of [{}, { XDG_CACHE_HOME: 'relative' }, { XDG_CACHE_HOME: join(home.path, 'file') }])
    assert.equal(await BuildExport.take('web', env), undefined);
});

test('with little free space, only existing exports are used, and with even less they are deleted', async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), 'serai-exports-'));
  const isExported = async (key: string, freeGiB: number): Promise<boolean> => {
    await using taken = await BuildExport.take(
      key,
      { XDG_CACHE_HOME: home.path },
      async () => freeGiB * 1024 ** 3,
    );
    if (taken) await writeBlob(taken.directory, 'layer');
    return taken !== undefined;
  };
  assert.ok(await isExported('web', 6));
  assert.deepEqual([await isExported('api', 4), await isExported('web', 4)], [false, true]);
  assert.deepEqual([await isExported('web', 1), await isExported('web', 4)], [false, false]);
});

test('exports are deleted if they are old, abandoned or beyond the size limit, but not while in use', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'serai-exports-'));
  const nowMs = systemClock.nowMs();
  const layouts = [
    { name: 'a'.repeat(64), days: 0, bytes: 101, isKept: false },
    { name: 'b'.repeat(64), days: 1, bytes: 60, isKept: true },
    { name: 'c'.repeat(64), days: 2, bytes: 60, isKept: false },
    { name: 'd'.repeat(64), days: 15, bytes: 1, isKept: false },
    { name: `${nowMs}-in-use`, days: 15, bytes: 200, isKept: true },
    { name: `${nowMs - 2 * dayMs}-abandoned`, days: 0, bytes: 1, isKept: false },
  ];
  for (const { name, days, bytes } of layouts) {
    await writeBlob(join(root.path, name), 'layer', bytes);
    const used = new Date(nowMs - days * dayMs);
    await utimes(join(root.path, name), used, used);
  }
  await pruneExports(root.path, 100);
  assert.deepEqual(
    (await readdir(root.path)).sort(),
    layouts.flatMap(({ name, isKept }) => (isKept ? name : [])).sort(),
  );
});
