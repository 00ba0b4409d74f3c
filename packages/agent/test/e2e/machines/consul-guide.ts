// SPDX-License-Identifier: MPL-2.0
// Follows the Consul half of a guide for home servers, with its own commands and files. `npm run nightly` runs it.
// Needs dig (Debian: dnsutils).

import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../stage/program.ts';
import { GuideMachine } from './stage/guide.ts';
import { skipWithoutMachines } from './stage/machine.ts';

test('a Consul cluster set up as in the guide provides DNS to the tasks of a job', {
  skip: skipWithoutMachines(),
}, async (t) => {
  const guide = await GuideMachine.boot(t);
  symlinkSync(`${root}serai`, guide.path('bin/consul'));
  const said = guide.ok(`sh ${join(root, 'examples/consul/guide.sh')}`);
  assert.match(said, /DNS finds both tasks.+and no longer the sick one.+nor those of a job that ended/s);
});
