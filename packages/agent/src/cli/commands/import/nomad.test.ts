// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseFlags } from '../../flags.ts';
import { command } from './nomad.ts';

test('-undo with -check is rejected before either cluster is contacted', async () => {
  const { flags } = parseFlags(command.flags, ['-undo', '-check']);
  await assert.rejects(async () => command.run({} as never, flags, []), /-undo has no dry run/);
});
