// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { shellQuote } from '#base';
import { loginShellCommand } from './ssh.ts';

const text = "it's a \\ and a \\' and a ! and $HOME\nin ü";
const script = `printf %s ${shellQuote(text)}\ncat`;

for (const shell of ['sh', 'bash', 'fish', 'tcsh'])
  test(`a script and its input arrive unchanged through ${shell} as the login shell`, {
    skip: !existsSync(`/usr/bin/${shell}`) && `needs ${shell}`,
  }, () => {
    const output = execFileSync(shell, ['-c', loginShellCommand(script)], {
      input: '|input',
      encoding: 'utf8',
    });
    assert.equal(output, `${text}|input`);
  });
