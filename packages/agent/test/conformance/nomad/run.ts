// SPDX-License-Identifier: MPL-2.0
// `npm run conformance nomad [-- --only tasks,templates --record]`: runs the same jobs on Nomad and on Serai, and fails on
// any difference that docs/compatibility.md does not explain. `--record` also stores Nomad's results for CI.
// NOMAD_PROGRAM names the Nomad binary; without it, micromamba installs one into .cache/peers.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { parts, record } from './compare.ts';
import { assertExplained, assertNoneObsolete } from './explained.ts';
import { renderTemplates } from './in-process.ts';
import { nomadProgram } from './nomad-program.ts';
import { runMachine, seraiProgram, skipWithoutMachine } from './run-machine.ts';

const { values } = parseArgs({ options: { only: { type: 'string' }, record: { type: 'boolean' } } });
const names = values.only?.split(',') ?? parts;
const wanted = parts.filter((part) => names.includes(part));
assert.equal(wanted.length, names.length, `--only takes ${parts.join(', ')}`);
assert.equal(skipWithoutMachine(), false);
const program = nomadProgram();

for (const part of wanted)
  test(part, async () => {
    const nomad = (await runMachine('nomad', program, [part])).get(part) ?? {};
    if (values.record) record(part, nomad);
    // Serai's tasks render templates with the same code, as the "tasks" part verifies.
    const serai =
      part === 'templates' ? renderTemplates() : (await runMachine('serai', seraiProgram, [part])).get(part);
    assertExplained(part, nomad, serai ?? {});
    assertNoneObsolete(part, nomad, serai ?? {});
  });
