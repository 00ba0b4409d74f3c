// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

const program = `
  import { spawnSync } from 'node:child_process';
  import { processTerminal } from '${new URL('./local-terminal.ts', import.meta.url).href}';
  const terminal = processTerminal();
  const show = (when) => {
    const { stdout } = spawnSync('stty', ['-a'], { stdio: ['inherit', 'pipe', 'inherit'], encoding: 'utf8' });
    console.log(when, ...stdout.split(/[\\s;]+/).filter((word) => /^-?(opost|icanon|isig)$/.test(word)).sort());
  };
  terminal.setRaw(true);
  show('raw');
  terminal.setRaw(false);
  show('after');
  terminal.release();
`;

test('raw mode passes input and output unchanged, and the terminal is restored afterward', (t) => {
  const command = `"${process.execPath}" --input-type=module --eval "$PROGRAM"`;
  const shown = spawnSync('script', ['-qec', command, '/dev/null'], {
    encoding: 'utf8',
    env: { ...process.env, PROGRAM: program },
  });
  if (shown.error !== undefined) {
    t.skip('needs the program "script" for a terminal');
    return;
  }
  assert.match(shown.stdout, /raw -icanon -isig -opost/);
  assert.match(shown.stdout, /after icanon isig opost/);
});
