// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type TarEntry, tarEnd, tarHeader, tarPadding } from '#base';
import { hasSameFiles } from './same-files.ts';

function file(change: Partial<TarEntry> = {}, text = 'code'): Buffer {
  const entry = {
    path: 'app',
    kind: 'file',
    mode: 0o644,
    uid: 0,
    gid: 0,
    modifiedMs: 0,
    target: '',
  } as const;
  const header = tarHeader({ ...entry, sizeBytes: text.length, ...change });
  return Buffer.concat([header, Buffer.from(text), tarPadding(text.length)]);
}

function compare(a: Buffer[], b: Buffer[], settings = {}): Promise<boolean> {
  const layers: Record<string, Buffer[]> = { a, b };
  const image = (top: string) => ({ platform: 'linux/amd64', layers: ['base', top] });
  return hasSameFiles(image('a'), { ...image('b'), settings }, async function* (digest) {
    yield* layers[digest] ?? assert.fail('a shared layer was read');
    yield tarEnd;
  });
}

test('files that differ only in their times are the same', async () => {
  assert.equal(await compare([file()], [file({ modifiedMs: 9_000 })]), true);
});

test('any other difference makes another image', async () => {
  const changes = [{ path: 'other' }, { mode: 0o755 }, { uid: 1 }, { gid: 1 }].map((change) => [
    file(change),
  ]);
  for (const other of [...changes, [file({}, 'edoc')], [file(), file({ path: 'more' })], []]) {
    assert.equal(await compare([file()], other), false);
    assert.equal(await compare(other, [file()]), false);
  }
  assert.equal(await compare([file()], [file()], { User: 'nobody' }), false);
});

test('extended attributes count', async () => {
  const withAttribute = (value: string): Buffer => {
    const bytes = file({ path: value.padStart(120, 'a') });
    bytes.write('SCHILY.xattr.user.a=', bytes.indexOf('path='));
    return bytes;
  };
  assert.equal(await compare([withAttribute('1')], [withAttribute('1')]), true);
  assert.equal(await compare([withAttribute('1')], [withAttribute('2')]), false);
});
