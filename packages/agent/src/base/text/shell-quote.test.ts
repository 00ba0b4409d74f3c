// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { shellQuote } from './shell-quote.ts';

test('a shell reads quoted strings back unchanged and executes none of them', () => {
  const texts = [
    'web',
    'a b',
    "it's",
    '$(id)',
    '`id`',
    '"x"',
    'a;b',
    '-rf',
    '~',
    '*',
    'a\nb',
    '',
    '\\',
    '$HOME',
  ];
  const said = execFileSync('sh', ['-c', `printf '%s\\0' ${texts.map(shellQuote).join(' ')}`], {
    encoding: 'utf8',
  });
  assert.deepEqual(said.split('\0').slice(0, -1), texts);
  assert.equal(shellQuote('batch/dispatch-17'), 'batch/dispatch-17');
});
