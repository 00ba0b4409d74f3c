// SPDX-License-Identifier: MPL-2.0
// `npm run conformance import [-- --record --nomad VERSION]`: migrates a live Nomad cluster and its Consul in a throw-away machine.
// `--record` also stores what the import read from them, which CI replays.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { nomadProgram } from '../nomad/nomad-program.ts';
import { seraiProgram, skipWithoutMachine } from '../nomad/run-machine.ts';

const { values } = parseArgs({ options: { record: { type: 'boolean' }, nomad: { type: 'string' } } });
assert.ok(!(values.record && values.nomad), 'only the default version is recorded');
assert.equal(skipWithoutMachine(), false);
const consul = peerProgram('consul') ?? assert.fail('needs Consul: node scripts/test-programs.ts');
const directory = mkdtempSync(join(tmpdir(), 'serai-import-'));
// The directory becomes /var/lib, which tasks that run as other users must be able to traverse.
chmodSync(directory, 0o755);
const [boot = '', scenario = '', recorded = ''] = ['../nomad/machine/boot.sh', 'scenario.ts', 'recorded'].map(
  (name) => join(import.meta.dirname, name),
);
const { status } = spawnSync(
  'bash',
  [boot, directory, process.execPath, scenario, nomadProgram(values.nomad), consul, seraiProgram],
  { stdio: 'inherit' },
);
if (status === 0 && values.record) cpSync(join(directory, 'peer/recorded'), recorded, { recursive: true });
if (status === 0) rmSync(directory, { recursive: true, force: true });
else console.error(`The agents' logs are in ${directory}/peer`);
process.exitCode = status ?? 1;
