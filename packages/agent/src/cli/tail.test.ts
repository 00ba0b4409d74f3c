// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { cutToLines, lastLines, type TailWindow, widenTailWindow } from './tail.ts';

async function* pieces(...texts: string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

async function read(
  source: AsyncIterable<Uint8Array>,
  window: TailWindow | undefined,
  follow: boolean,
): Promise<string> {
  const parts: Uint8Array[] = [];
  for await (const part of lastLines(source, window, follow)) parts.push(part);
  return Buffer.concat(parts).toString();
}

const cut = (text: string, lines: number): string =>
  Buffer.from(cutToLines(Buffer.from(text), lines)).toString();

test('the last lines are returned, including an unterminated final line', () => {
  assert.equal(cut('a\nb\nc\n', 2), 'b\nc\n');
  assert.equal(cut('a\nb\nc', 2), 'b\nc');
  assert.equal(cut('a\n', 5), 'a\n');
  assert.equal(cut('a\nb\n', 0), '');
  assert.equal(cut('', 3), '');
  assert.equal(cut('\n\n\n', 2), '\n\n');
});

test('a finite stream is tailed as a whole, regardless of chunk boundaries', async () => {
  assert.equal(await read(pieces('a\nb', '\nc\n', 'd\n'), { bytes: 100, lines: 2 }, false), 'c\nd\n');
});

test('a followed stream is trimmed only at its start', async () => {
  assert.equal(await read(pieces('a\nb\nc\n', 'd\ne\n'), { bytes: 100, lines: 1 }, true), 'c\nd\ne\n');
});

test('long lines cause reading from further back', async () => {
  const log = Array.from({ length: 9 }, (_, i) => `${String(i + 1).repeat(3000)}\n`).join('');
  const asked: number[] = [];
  const { window, text } = await widenTailWindow({ bytes: 10_000, lines: 5 }, async (bytes) => {
    asked.push(bytes);
    return pieces(log.slice(-bytes));
  });
  assert.deepEqual(asked, [10_000, 80_000]);
  assert.equal(cut(Buffer.from(text).toString(), 5).replace(/(.)\1*\n/g, '$1'), '56789');
  const followed = await read(pieces(log.slice(0, 20_000), log.slice(20_000), 'new\n'), window, true);
  assert.equal(followed.replace(/(\d)\1*\n/g, '$1'), '56789new\n');
});

test('without a line count all output passes through', async () => {
  assert.equal(await read(pieces('a\n', 'b\n'), undefined, false), 'a\nb\n');
  assert.equal(await read(pieces('a\n', 'b\n'), { bytes: 3, lines: undefined }, true), 'a\nb\n');
});

test('the result is a suffix of the text with at most the requested number of lines', () => {
  fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom('a', '\n') }), fc.nat(5), (text, lines) => {
      const found = cut(text, lines);
      assert.ok(text.endsWith(found));
      const count = found === '' ? 0 : found.replace(/\n$/, '').split('\n').length;
      assert.ok(count <= lines);
    }),
  );
});
