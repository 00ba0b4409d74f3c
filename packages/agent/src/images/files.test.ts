// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { mkdir, mkdtempDisposable, readdir, stat, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { readTar, SafeDir, type TarEntry, tarEnd, tarHeader } from '#base';
import { listFiles, packFiles, unpackFiles } from './files.ts';

const temporary = () => mkdtempDisposable(join(tmpdir(), 'serai-files-'));

test('a link that leaves the pushed directory, and a target outside the destination, are rejected', async () => {
  await using directory = await temporary();
  const list = (target = '') => listFiles([{ source: directory.path, target }]);
  await mkdir(join(directory.path, 'a'));
  await symlink('../b', join(directory.path, 'a/inside'));
  assert.deepEqual(
    (await list('x/y')).map(({ path }) => path),
    ['x', 'x/y', 'x/y/a', 'x/y/a/inside'],
  );
  await assert.rejects(list('../x'), /must not contain "\.\."/);
  await symlink('../../b', join(directory.path, 'a/outside'));
  await assert.rejects(list(), /outside the pushed directory/);
});

test('pushed files are limited by maxPushedFiles and maxPushedFilesBytes', async () => {
  await using directory = await temporary();
  const source = join(directory.path, 'file');
  await writeFile(source, '');
  // Each of these has 20 entries.
  const paths = Array.from({ length: 1_001 }, (_, at) => ({ source, target: `${at}${'/d'.repeat(19)}` }));
  assert.equal((await listFiles(paths.slice(1))).length, 20_000);
  await assert.rejects(listFiles(paths), /may have 20000 entries/);
  await truncate(source, 256 * 2 ** 20);
  await assert.rejects(listFiles([{ source, target: 'file' }]), /and 256 MiB/);
});

test('small files are packed in few pieces, without the thread pool', async () => {
  await using directory = await temporary();
  const texts = [...Array.from({ length: 100 }, (_, at) => 'x'.repeat(at)), 'y'.repeat(600_000)];
  for (const [at, text] of texts.entries()) await writeFile(join(directory.path, `${100 + at}`), text);
  let requests = 0;
  const hook = createHook({
    init: (_, type) => {
      if (type.startsWith('FSREQ')) requests += 1;
    },
  }).enable();
  const entries = await listFiles([{ source: directory.path, target: '' }]);
  const pieces = await Readable.from(packFiles(entries)).toArray();
  hook.disable();
  assert.deepEqual({ requests, pieces: pieces.length }, { requests: 0, pieces: 3 });

  const read: string[] = [];
  for await (const { content } of readTar(Readable.from(pieces))) read.push(String(await buffer(content)));
  assert.deepEqual(read, texts);
});

test('a file that has grown or shrunk since it was listed is not packed', async () => {
  await using directory = await temporary();
  const source = join(directory.path, 'file');
  await writeFile(source, 'abc');
  const entries = await listFiles([{ source, target: 'file' }]);
  for (const text of ['abcd', 'ab']) {
    await writeFile(source, text);
    await assert.rejects(buffer(packFiles(entries)), /changed during the push/);
  }
});

test('an archive can neither write outside its directory nor set special mode bits', async () => {
  await using directory = await temporary();
  const unpack = async (name: string, ...entries: readonly Partial<TarEntry>[]): Promise<void> => {
    await mkdir(join(directory.path, name));
    const file = {
      path: '',
      kind: 'file',
      sizeBytes: 0,
      mode: 0o6755,
      uid: 0,
      gid: 0,
      modifiedMs: 0,
      target: '',
    } as const;
    const archive = Readable.from([...entries.map((entry) => tarHeader({ ...file, ...entry })), tarEnd]);
    await unpackFiles(archive, { into: new SafeDir(join(directory.path, name)), owner: undefined });
  };
  await unpack('mode', { path: 'tool' });
  assert.equal((await stat(join(directory.path, 'mode/tool'))).mode & 0o7777, 0o755);
  await assert.rejects(unpack('dots', { path: '../escaped' }));
  await assert.rejects(unpack('link', { path: 'up', kind: 'symlink', target: '..' }, { path: 'up/escaped' }));
  assert.deepEqual((await readdir(directory.path)).sort(), ['dots', 'link', 'mode']);
});
