// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitCommand } from './split-command.ts';
import { TrueColorDownsampler } from './true-color.ts';

test('a command is split into words as in a shell', () => {
  assert.deepEqual(splitCommand(" psql -c \"select 1; --'x'\"  --user='a b' "), [
    'psql',
    '-c',
    "select 1; --'x'",
    '--user=a b',
  ]);
  assert.equal(splitCommand('  ')[0], '/bin/sh');
});

test('24-bit colors are downsampled to the 256-color palette, however the input is chunked', () => {
  const text = '\u001b[1;38;2;250;100;10mé\u001b[48:2::0:0:255m \u001b[0m8;2;1;2;3';
  const bytes = new TextEncoder().encode(text);
  const wanted = '\u001b[1;38;5;208mé\u001b[48;5;21m \u001b[0m8;2;1;2;3';
  for (let size = 1; size <= bytes.length; size++) {
    const filter = new TrueColorDownsampler();
    const output: number[] = [];
    for (let at = 0; at < bytes.length; at += size)
      output.push(...filter.push(bytes.subarray(at, at + size)));
    assert.equal(new TextDecoder().decode(Uint8Array.from(output)), wanted);
  }
});
