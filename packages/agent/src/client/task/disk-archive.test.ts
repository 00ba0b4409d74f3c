// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SafeDir, type TarEntry, tarEnd, tarHeader } from '#base';
import { AllocDir } from './alloc-dir.ts';
import { unpackDisk } from './disk-archive.ts';

interface Disk {
  readonly dir: AllocDir;
  readonly path: (name: string) => string;
}

async function disk(t: TestContext): Promise<Disk> {
  const root = mkdtempSync(join(tmpdir(), 'serai-disk-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const allocId = '5b9ad0a6-3c3f-4f0b-8a5e-6a3c1f0d2e11';
  const dir = new AllocDir({ allocRoot: join(root, 'alloc'), stateRoot: join(root, 'state'), allocId });
  mkdirSync(join(root, 'alloc'));
  await dir.build(['db']);
  return { dir, path: (name) => join(dir.path, name) };
}

async function* archive(...entries: readonly Partial<TarEntry>[]): AsyncGenerator<Buffer> {
  const plain = {
    path: '',
    kind: 'file',
    sizeBytes: 0,
    mode: 0o644,
    uid: 0,
    gid: 0,
    modifiedMs: 0,
    target: '',
  } as const;
  for (const entry of entries) yield tarHeader({ ...plain, ...entry });
  yield tarEnd;
}

test('the shared data and the local files of the tasks move, with their permissions', async (t) => {
  const from = await disk(t);
  const to = await disk(t);
  mkdirSync(from.path('alloc/data/deep'));
  writeFileSync(from.path('alloc/data/deep/rows'), 'x'.repeat(200_000), { mode: 0o600 });
  symlinkSync('deep/rows', from.path('alloc/data/current'));
  symlinkSync('/etc/passwd', from.path('alloc/data/out'));
  writeFileSync(from.path('db/local/conf'), 'a=1');
  writeFileSync(from.path('db/secrets/token'), 'secret');
  writeFileSync(from.path('alloc/logs/db.stdout.0'), 'log');
  chmodSync(from.path('alloc/data/deep'), 0o500);
  writeFileSync(to.path('db/local/old'), 'gone afterwards');
  assert.equal(await to.dir.unpackDisk(from.dir.packDisk(['db']), ['db']), 200_003);
  assert.equal(readFileSync(to.path('alloc/data/deep/rows'), 'utf8').length, 200_000);
  assert.equal(statSync(to.path('alloc/data/deep/rows')).mode & 0o777, 0o600);
  assert.equal(statSync(to.path('alloc/data/deep')).mode & 0o777, 0o500);
  // Only root could remove them otherwise.
  for (const side of [from, to]) chmodSync(side.path('alloc/data/deep'), 0o700);
  assert.equal(readlinkSync(to.path('alloc/data/current')), 'deep/rows');
  assert.equal(readFileSync(to.path('db/local/conf'), 'utf8'), 'a=1');
  for (const name of ['alloc/data/out', 'db/local/old', 'db/secrets/token', 'alloc/logs/db.stdout.0'])
    assert.equal(existsSync(to.path(name)), false, name);
});

test("links to the disk by a container's paths are migrated, and other links are reported", async (t) => {
  const from = await disk(t);
  const to = await disk(t);
  const kept = { a: '/alloc/data/rows', b: '/local', c: '../../alloc/data/rows' };
  const outside = { x: '/local/../etc', y: '/alloc/database', z: '../secrets' };
  for (const [name, target] of Object.entries({ ...kept, ...outside }))
    symlinkSync(target, from.path(`db/local/${name}`));
  const skipped: string[] = [];
  await to.dir.unpackDisk(from.dir.packDisk(['db']), ['db'], (path) => skipped.push(path));
  for (const [name, target] of Object.entries(kept))
    assert.equal(readlinkSync(to.path(`db/local/${name}`)), target);
  assert.deepEqual(skipped.sort(), ['db/local/x', 'db/local/y', 'db/local/z']);
});

test('names that are not UTF-8 are migrated byte for byte', async (t) => {
  const from = await disk(t);
  const to = await disk(t);
  const latin1 = ({ path }: Disk, name: string) => Buffer.from(path(`alloc/data/${name}`), 'latin1');
  const file = `müll/${'é'.repeat(200)}`;
  mkdirSync(latin1(from, 'müll'));
  writeFileSync(latin1(from, file), 'kept');
  symlinkSync(Buffer.from(file, 'latin1'), latin1(from, 'café'));
  await to.dir.unpackDisk(from.dir.packDisk(['db']), ['db']);
  assert.equal(readFileSync(latin1(to, file), 'utf8'), 'kept');
  assert.equal(readFileSync(latin1(to, 'café'), 'utf8'), 'kept');
});

test('an archive from a compromised node cannot write elsewhere or create a setuid root binary', async (t) => {
  const { dir, path } = await disk(t);
  const refused = async (...entries: readonly Partial<TarEntry>[]): Promise<void> => {
    await assert.rejects(dir.unpackDisk(archive(...entries), ['db']), { name: 'AppError' });
  };
  await refused({ path: 'db/secrets/token' });
  await refused({ path: '/etc/x' });
  await refused({ path: 'alloc/data/../../x' });
  await refused({ path: 'alloc/database' });
  await refused({ path: 'alloc/data/a', kind: 'symlink', target: '/local' }, { path: 'alloc/data/a/x' });
  await refused({ path: 'alloc/data/a', kind: 'directory' }, { path: 'alloc/data/a' });
  await dir.unpackDisk(
    archive(
      { path: 'alloc/data/up', kind: 'symlink', target: '../logs' },
      { path: 'alloc/data/su', mode: 0o4755 },
    ),
    ['db'],
  );
  assert.equal(existsSync(path('alloc/data/up')), false);
  assert.equal(statSync(path('alloc/data/su')).mode & 0o7777, 0o755);
});

test('an archive with too many entries is rejected', async (t) => {
  const dir = new SafeDir((await disk(t)).dir.path);
  const unpack = (...names: string[]): Promise<number> =>
    unpackDisk(archive(...names.map((name) => ({ path: `alloc/data/${name}` }))), {
      dir,
      taskNames: [],
      keepOwners: false,
      maxEntries: 2,
    });
  await unpack('a', 'b');
  await assert.rejects(unpack('c', 'd', 'e'), /more than 2 entries/);
});
