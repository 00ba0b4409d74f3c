// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import fc from 'fast-check';
import { type TarEntry, tarEnd, tarHeader, tarPadding } from './header.ts';
import { readTar } from './reader.ts';

const plain: TarEntry = {
  path: 'a',
  kind: 'file',
  sizeBytes: 0,
  mode: 0o644,
  uid: 0,
  gid: 0,
  modifiedMs: 1_700_000_000_000,
  target: '',
};

interface Read extends TarEntry {
  readonly text: string;
}

/** Reads an archive that arrives in chunks of `pieceBytes` bytes. */
async function read(archive: Buffer, pieceBytes = 700): Promise<Read[]> {
  const items: Read[] = [];
  async function* pieces(): AsyncGenerator<Buffer> {
    for (let at = 0; at < archive.length; at += pieceBytes) yield archive.subarray(at, at + pieceBytes);
  }
  for await (const { content, ...entry } of readTar(pieces())) {
    const parts: Buffer[] = [];
    for await (const part of content) parts.push(part);
    items.push({ ...entry, text: Buffer.concat(parts).toString() });
  }
  return items;
}

function archiveOf(...files: readonly (Partial<TarEntry> & { readonly text?: string })[]): Buffer {
  return Buffer.concat([
    ...files.flatMap(({ text = '', ...entry }) => {
      const sizeBytes = Buffer.byteLength(text);
      return [tarHeader({ ...plain, sizeBytes, ...entry }), Buffer.from(text), tarPadding(sizeBytes)];
    }),
    tarEnd,
  ]);
}

test('entries round-trip with any chunk sizes and names', async () => {
  const name = fc
    .string({ minLength: 1, maxLength: 300, unit: 'grapheme' })
    .filter((text) => !text.includes('\0'));
  const fields = {
    path: name,
    text: fc.string({ maxLength: 1200 }),
    uid: fc.nat({ max: 2 ** 31 }),
    gid: fc.nat({ max: 2 ** 31 }),
    mode: fc.nat({ max: 0o777 }),
  };
  const entry = fc.record(fields, { noNullPrototype: true });
  await fc.assert(
    fc.asyncProperty(
      fc.array(entry, { maxLength: 4 }),
      fc.integer({ min: 1, max: 2000 }),
      async (files, piece) => {
        const found = await read(archiveOf(...files), piece);
        assert.deepEqual(
          found.map(({ path, text, uid, gid, mode }) => ({ path, text, uid, gid, mode })),
          files,
        );
      },
    ),
    { numRuns: 60 },
  );
});

test('archives are compatible with the tar command in both directions', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-tar-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const long = `${'d'.repeat(90)}/${'e'.repeat(120)}`;
  const ours = archiveOf(
    { path: 'dir', kind: 'directory', mode: 0o755 },
    { path: 'dir/a', text: 'one' },
    { path: 'link', kind: 'symlink', target: 'dir/a' },
    { path: 'd'.repeat(90), kind: 'directory', mode: 0o755 },
    { path: long, text: 'two' },
  );
  execFileSync('tar', ['-xf', '-'], { cwd: directory, input: ours });
  assert.equal(readFileSync(join(directory, 'link'), 'utf8'), 'one');
  assert.equal(readFileSync(join(directory, long), 'utf8'), 'two');

  mkdirSync(join(directory, 'theirs'));
  writeFileSync(join(directory, 'theirs/x'), 'three');
  symlinkSync('x', join(directory, 'theirs/y'));
  for (const format of ['ustar', 'pax']) {
    const theirs = execFileSync('tar', ['-cf', '-', `--format=${format}`, 'theirs'], { cwd: directory });
    const found = (await read(theirs)).map(({ path, kind, text, target }) => [path, kind, text, target]);
    assert.deepEqual(
      found.sort(),
      [
        ['theirs/', 'directory', '', ''],
        ['theirs/x', 'file', 'three', ''],
        ['theirs/y', 'symlink', '', 'x'],
      ],
      format,
    );
  }
});

test('a corrupt archive causes an error, never a crash', async () => {
  const whole = archiveOf({ text: 'x'.repeat(600) });
  await assert.rejects(read(whole.subarray(0, 900)), /ends too early/);
  await assert.rejects(read(Buffer.alloc(1024, 7)), /invalid number|not a tar archive/);
  await fc.assert(
    fc.asyncProperty(fc.nat({ max: 1023 }), fc.nat({ max: 255 }), async (at, byte) => {
      const changed = Buffer.from(archiveOf({ path: 'y'.repeat(200), text: 'x' }));
      changed[at] = byte;
      await read(changed).catch((error: unknown) => assert.match(String(error), /archive/));
    }),
    { numRuns: 200 },
  );
});
