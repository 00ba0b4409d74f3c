// SPDX-License-Identifier: MPL-2.0
// Copies files out of a real restic repository. RESTIC_PROGRAM selects another version.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { BackupTargetSpec, make } from '@serai/api';
import { Restic } from '#backup';
import { Secret, systemClock, tarEnd } from '#base';
import { copyFromBackup } from '#compose';
import { skipUnlessNightly } from '#testing';
import { peerProgram } from '../../e2e/stage/peers.ts';

const program = process.env['RESTIC_PROGRAM'] ?? peerProgram('restic');
process.env['PATH'] = `${dirname(program ?? '')}:${process.env['PATH']}`;
const skip = !program && 'needs restic';
const slow = skip || skipUnlessNightly();

/** Backs up a volume that has a link to the directory `host`, or else a dump. */
async function scene(t: TestContext, isDump = false) {
  const { signal } = t;
  const cwd = fs.mkdtempSync(join(tmpdir(), 'serai-download-'));
  t.after(() => fs.rmSync(cwd, { recursive: true }));
  const sh = (script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
  sh(`mkdir -p host data/photos/empty; echo secret >host/secret; ln -s ${cwd}/host data/link
    head -c 300001 /dev/urandom >'data/photos/é [1].jpg'; echo note >data/note; touch data/${'long'.repeat(40)}`);

  const restic = new Restic(join(cwd, 'own'), { clock: systemClock });
  const repository = {
    target: make(BackupTargetSpec, { URL: cwd }),
    path: 'target',
    password: new Secret('key'),
  };
  await restic.init(repository, signal);
  const input = isDump
    ? { dump: Readable.from([Buffer.from('rows')]) }
    : { cwd, paths: ['data'], exclude: [] };
  const { id } = await restic.backup(repository, input, { tags: [], onProgress() {}, signal });

  const pack = async (path: string, chunks: Buffer[] = []): Promise<Buffer> => {
    await restic.pack(
      repository,
      { id, isDump, path },
      { send: async (chunk) => void chunks.push(chunk), signal },
    );
    return Buffer.concat(chunks);
  };
  const unpack = (archive: Buffer, from: string, to: string): Promise<void> =>
    copyFromBackup({ cwd, from, to }, Readable.from([archive]));
  return { sh, pack, unpack };
}

test('a copy equals the volume, stays inside it, follows no link, and needs its end', { skip }, async (t) => {
  const { sh, pack, unpack } = await scene(t);
  const archive = await pack('.');
  await assert.rejects(pack('link/secret'), /has no "link\/secret"/);
  await assert.rejects(pack('../host/secret'), /has no/);
  await assert.rejects(pack('a\0'), /is not a path/);

  sh('mkdir copy; ln -s ../host copy/photos; ln -s ../host/secret copy/note');
  await unpack(archive, '.', 'copy');
  sh('diff -r --no-dereference data copy');
  await assert.rejects(unpack(archive, '.', 'copy/link'), /is a symbolic link/);
  assert.equal(sh('ls host; cat host/secret'), 'secret\nsecret\n');

  await assert.rejects(unpack(archive.subarray(0, -tarEnd.length), '.', 'cut'), /ends too early/);
});

test('a path selects a part of the volume, and lost data fails the copy', { skip: slow }, async (t) => {
  const { sh, pack, unpack } = await scene(t);
  for (const path of ['/photos/é [1].jpg', 'photos/', 'photos/empty'])
    await unpack(await pack(path), path, '.');
  sh('cmp *.jpg data/photos/*.jpg; diff -r photos data/photos; rmdir empty');
  await assert.rejects(pack('link'), /is a symlink/);

  sh('for file in $(find target/data -size +100k); do shred -f -x -n 1 $file; done');
  const chunks: Buffer[] = [];
  await assert.rejects(pack('photos', chunks), /restic/);
  await assert.rejects(unpack(Buffer.concat(chunks), 'photos', '.'), /ends too early/);
  sh('diff -r photos data/photos');
});

test('a dump is the file "dump"', { skip: slow }, async (t) => {
  const { sh, pack, unpack } = await scene(t, true);
  await unpack(await pack('dump'), 'dump', 'db.sql');
  assert.equal(sh('cat db.sql'), 'rows');
  await assert.rejects(pack('.'), /its only file is "dump"/);
});
