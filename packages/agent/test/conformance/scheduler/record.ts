// SPDX-License-Identifier: MPL-2.0
// `npm run conformance scheduler [-- --only plans]`: records what Nomad 1.11.3 does with the generated plans and sequences.
// replay.test.ts compares Serai with the recording.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { nomadProgram } from '../nomad/nomad-program.ts';
import { type Part, record, type Seen } from './parts.ts';

const runsOf: Readonly<Record<Part, number>> = { plans: 1, sequences: 3 };

async function runNomad(program: string, part: Part): Promise<Seen> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-conformance-'));
  const boot = join(import.meta.dirname, '../nomad/machine/boot.sh');
  const main = join(import.meta.dirname, 'nomad-main.ts');
  try {
    await promisify(execFile)('bash', [boot, directory, process.execPath, main, program, part]);
    return JSON.parse(readFileSync(join(directory, 'seen.json'), 'utf8'));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const { only } = parseArgs({ options: { only: { type: 'string' } } }).values;
assert.ok(only === undefined || only in runsOf, `--only takes ${Object.keys(runsOf).join(' or ')}`);
const program = nomadProgram();
for (const [part, length] of Object.entries(runsOf) as [Part, number][])
  if ((only ?? part) === part)
    record(part, await Promise.all(Array.from({ length }, () => runNomad(program, part))));
