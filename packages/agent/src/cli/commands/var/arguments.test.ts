// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Ui } from '../../terminal.ts';
import { variableFromArgs } from './arguments.ts';

async function itemsOf(stdin: string, ...args: string[]): Promise<unknown> {
  const readInput = async (path: string): Promise<string> => (path === '-' ? stdin : `content of ${path}`);
  return (await variableFromArgs({ cwd: '/', readInput, ui: {} as Ui }, ['app/db', ...args], '')).Items;
}

test('a value of "-" is read from standard input, unless it is escaped', async () => {
  assert.deepEqual(await itemsOf('hush\n', 'a=-', 'b=\\-', 'c=-1', 'd=\\-1', 'e=@f', 'g=x=-', 'h='), {
    a: 'hush\n',
    b: '-',
    c: '-1',
    d: '\\-1',
    e: 'content of /f',
    g: 'x=-',
    h: '',
  });
});

test('standard input must not be empty, and is read only once', async () => {
  await assert.rejects(itemsOf('', 'a=-'), /standard input has no value for "a"/);
  await assert.rejects(itemsOf('x', 'a=-', 'b=@-'), /only one argument/);
  await assert.rejects(itemsOf('{}', '-', 'a=-'), /only one argument/);
});
