// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { linkSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { readForeignTar, type TarEntry, tarHeader } from '#base';
import { unpackLocally } from './local-archive.ts';

test("a container's archive writes nothing outside the destination", async (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'serai-cp-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const entry = (kind: TarEntry['kind'], path: string, target = ''): Buffer =>
    tarHeader({ kind, path, target, sizeBytes: 0, mode: 0o755, uid: 0, gid: 0, modifiedMs: 0 });
  const unpack = (...entries: Buffer[]): Promise<void> =>
    unpackLocally(readForeignTar(Readable.from([entry('directory', './'), ...entries])), {
      rootFor: async () => join(parent, 'copy'),
      keepsOwners: false,
    });
  await assert.rejects(unpack(entry('file', '../x')), /outside/);
  await assert.rejects(unpack(entry('directory', '..')), /outside/);
  await assert.rejects(unpack(entry('symlink', 'up', '..'), entry('file', 'up/x')), /outside/);
  await unpack(
    entry('directory', 'up'),
    entry('file', 'up/x'),
    entry('symlink', 'y', '../y'),
    entry('file', 'y'),
  );
  assert.deepEqual(readdirSync(parent, { recursive: true }).sort(), [
    'copy',
    'copy/up',
    'copy/up/x',
    'copy/y',
  ]);
});

test('a copy that breaks off leaves the previous file', async (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'serai-cp-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const path = join(parent, 'dump');
  writeFileSync(path, 'old');
  const header = tarHeader({
    kind: 'file',
    path: 'dump',
    target: '',
    sizeBytes: 900,
    mode: 0o644,
    uid: 0,
    gid: 0,
    modifiedMs: 0,
  });
  await assert.rejects(
    unpackLocally(readForeignTar(Readable.from([header, Buffer.from('new')])), {
      rootFor: async () => path,
      keepsOwners: false,
    }),
  );
  assert.deepEqual([readdirSync(parent), readFileSync(path, 'utf8')], [['dump'], 'old']);
});

test('the longest name is copied, and two names of one local file fail the copy', async (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'serai-cp-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const entry = (kind: TarEntry['kind'], path: string) => ({
    kind,
    path,
    target: '',
    sizeBytes: 0,
    mode: 0o755,
    uid: 0,
    gid: 0,
    modifiedMs: 0,
    content: Readable.from([]),
  });
  const long = 'a'.repeat(255);
  async function* archive() {
    yield entry('directory', '.');
    yield entry('file', long);
    // A hard link stands for a file system that ignores case.
    linkSync(join(parent, long), join(parent, long.toUpperCase()));
    yield entry('file', long.toUpperCase());
  }
  await assert.rejects(
    unpackLocally(archive(), { rootFor: async () => parent, keepsOwners: false }),
    /one name on this file system/,
  );
});
