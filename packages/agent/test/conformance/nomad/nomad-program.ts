// SPDX-License-Identifier: MPL-2.0
// The Nomad release that conformance runs compare with.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { seraiProgram } from './run-machine.ts';

/** Returns the Nomad binary that NOMAD_PROGRAM names, or else installs one into .cache/peers with micromamba. */
export function nomadProgram(nomadVersion = '1.11.3'): string {
  const directory = join(seraiProgram, `../.cache/peers/nomad-${nomadVersion}`);
  const program = process.env['NOMAD_PROGRAM'] ?? join(directory, 'bin/nomad');
  const from = ['--override-channels', '-c', 'conda-forge', `nomad=${nomadVersion}`];
  if (!process.env['NOMAD_PROGRAM'] && !existsSync(program))
    execFileSync('micromamba', ['create', '-y', '-q', '-p', directory, ...from]);
  const version = execFileSync(program, ['version'], { encoding: 'utf8' });
  assert.ok(version.includes(`v${nomadVersion}`), `${program} is not Nomad ${nomadVersion}: ${version}`);
  return program;
}
