// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasBindMount, withCacheKeys } from './node-build-cache.ts';

test("an argument's key changes with its value and defaults, and not with other arguments", () => {
  const keys = (global: string, local: string, args: Record<string, string>): string[] =>
    withCacheKeys(`ARG G=${global}\nFROM a\nARG G\narg L=${local}\n`, args).match(/SERAI_CACHE_\w+/g) ?? [];
  const changed = (others: string[]): boolean[] => keys('1', '1', {}).map((key, at) => key !== others[at]);
  assert.deepEqual(changed(keys('2', '1', {})), [true, false]);
  assert.deepEqual(changed(keys('1', '2', {})), [false, true]);
  assert.deepEqual(changed(keys('1', '1', { G: '' })), [true, false]);
  assert.deepEqual(changed(keys('1', '1', { L: '2', other: '1' })), [false, true]);
});

test('lines that only look like ARG stay as they are', () => {
  const text = 'FROM a\nRUN echo \\\n# why\n\n  arg one\nCOPY <<EOF /f\nARG two\nEOF\n# ARG three\n';
  assert.equal(withCacheKeys(text, {}).replace(/ARG SERAI_CACHE_\w+=\n(?=COPY)/, ''), text);
  assert.match(withCacheKeys(`${text}ARG four`, {}), /three\nARG SERAI_CACHE_\w+=\nARG four$/);
});

test("a here-document's key changes with its text", () => {
  const keyOf = (line: string) => withCacheKeys(`FROM a\nRUN <<EOF\n${line}\nEOF\n`, {}).split('\n')[1];
  assert.notEqual(keyOf('echo one'), keyOf('echo two'));
});

test('a mount without a type is a bind mount', () => {
  assert.ok(hasBindMount('RUN --mount=type=cache,target=/c \\\n --mount=target=/src make'));
  assert.ok(!hasBindMount('# RUN --mount=type=bind\nRUN --mount=target=/c,type=cache make'));
});
