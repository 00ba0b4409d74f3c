// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { parseAnsi, plainText, splitAtMatches } from './ansi.ts';
import { LogBuffer, maxLineLength, noFilter, parseSearchPattern } from './log-buffer.ts';
import { WrappedRows } from './rows.ts';

const esc = '\u001b';

test('ANSI colors are parsed, and other escape sequences are dropped', () => {
  assert.deepEqual(parseAnsi(`${esc}[1;31mfailed${esc}[0m at ${esc}[38;5;46mnoon${esc}[m`), [
    { text: 'failed', style: 'ink-red bold' },
    { text: ' at ', style: '' },
    { text: 'noon', style: 'ink-green' },
  ]);
  assert.deepEqual(parseAnsi(`${esc}[48;2;250;10;10mx`), [{ text: 'x', style: 'ground-red' }]);
  assert.equal(
    plainText(`${esc}]0;title\u0007a${esc}]8;;http://x${esc}\\link${esc}]8;;${esc}\\ ${esc}[2Jb`),
    'alink b',
  );
  // grep and GCC follow each color with "erase to the end of the line".
  assert.deepEqual(parseAnsi(`${esc}[31m${esc}[Kx`), [{ text: 'x', style: 'ink-red' }]);
  assert.deepEqual(parseAnsi(`${esc}[38:5:114mx`), [{ text: 'x', style: 'ink-green' }]);
  assert.equal(plainText('10 %\r50 %\r100 %'), '100 %');
  assert.equal(plainText('from a terminal\r\r'), 'from a terminal');
  assert.equal(plainText(`half\r${esc}[1mdone\r${esc}[0m`), 'done');
  assert.equal(plainText('a\tb\u0000\u009b'), 'a\tb');
  assert.equal(plainText(`cut ${esc}[3`), 'cut ');
});

test('no line crashes the parser or keeps an escape code', () => {
  const signs = fc.constantFrom(esc, '[', ']', 'm', ';', '3', '8', '\r', '\b', '\u0007', 'a', '\\', '<b>');
  fc.assert(
    fc.property(fc.array(signs, { maxLength: 40 }), (parts) => {
      const text = plainText(parts.join(''));
      assert.ok(!text.includes(esc) && !text.includes('\r'));
    }),
  );
});

const push = (buffer: LogBuffer, source: number, ...lines: readonly string[]): void => {
  for (const text of lines) buffer.add({ source, text, at: undefined });
};

const all = (buffer: LogBuffer): string[] => buffer.shown.map((at) => buffer.line(at)?.text ?? '');

test('a long line is shortened for display, but searched and saved whole', () => {
  const buffer = new LogBuffer();
  push(buffer, 0, `${'x'.repeat(maxLineLength)}yyy`);
  assert.match(all(buffer)[0] ?? '', /x … 3 more$/);
  assert.deepEqual([...buffer.plainLines(() => '')], [`${'x'.repeat(maxLineLength)}yyy\n`]);
  buffer.setFilter({ ...noFilter, pattern: /yyy/, mode: 'with' });
  assert.equal(buffer.shown.length, 1);
});

test('search matches are highlighted within colored text', () => {
  assert.deepEqual(splitAtMatches(parseAnsi(`a${esc}[31mbc`), /ab/), [
    { text: 'a', style: '', hit: true },
    { text: 'b', style: 'ink-red', hit: true },
    { text: 'c', style: 'ink-red', hit: false },
  ]);
  assert.deepEqual(
    splitAtMatches([{ text: 'aXa', style: '' }], /a|$/).map(({ hit }) => hit),
    [true, false, true],
  );
});

test('wrapped lines take several rows', () => {
  const rows = new WrappedRows();
  for (const count of [1, 3, 0, 2]) rows.push(count);
  assert.deepEqual([rows.total, rows.before(0), rows.before(2), rows.before(9)], [7, 0, 4, 7]);
  assert.deepEqual(
    [0, 1, 3, 4, 6, 7].map((row) => rows.lineAt(row)),
    [0, 1, 1, 2, 3, 4],
  );
});

test('lines can be searched by text or pattern, filtered out, and hidden by source', () => {
  const buffer = new LogBuffer();
  push(buffer, 0, 'GET /a 200', 'GET /b 500');
  push(buffer, 1, `${esc}[31mGET${esc}[0m /c 500`);
  const pattern = parseSearchPattern('get /');
  buffer.setFilter({ ...noFilter, pattern });
  assert.deepEqual([buffer.find(-1, 1), buffer.find(2, 1), buffer.find(0, -1)], [0, 0, 2]);
  buffer.setFilter({ ...noFilter, pattern: parseSearchPattern('/ 5\\d\\d$/'), mode: 'with' });
  assert.equal(buffer.shown.length, 2);
  push(buffer, 0, 'GET /d 503', 'GET /e 200');
  assert.equal(buffer.shown.length, 3);
  buffer.setFilter({ pattern: parseSearchPattern('500'), mode: 'without', hidden: new Set([1]) });
  assert.deepEqual(all(buffer), ['GET /a 200', 'GET /d 503', 'GET /e 200']);
  assert.deepEqual([...buffer.plainLines((source) => `${source} `)][0], '0 GET /a 200\n');
  assert.equal(parseSearchPattern('/(/'), undefined);
  assert.equal(parseSearchPattern('a.c')?.test('abc'), false);
});
