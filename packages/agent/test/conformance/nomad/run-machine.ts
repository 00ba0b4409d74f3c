// SPDX-License-Identifier: MPL-2.0
// Runs parts of the comparison on one product in a throw-away machine.

import { execFile, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { skipWithoutMachines } from '../../e2e/machines/stage/machine.ts';
import type { Observations, Part } from './compare.ts';
import type { Product } from './machine/agent.ts';

/** The launcher of this checkout's bundle. */
export const seraiProgram = join(import.meta.dirname, '../../../../../serai');

/** Returns why the machine can't run here, or false if it can. */
export function skipWithoutMachine(): string | false {
  const needed = ['dockerd', 'runc', 'busybox', 'findmnt', '/usr/lib/cni/bridge'];
  const missing = needed.find(
    (name) => spawnSync('sh', ['-c', `PATH=$PATH:/usr/sbin command -v ${name}`]).status !== 0,
  );
  return skipWithoutMachines() || (missing === undefined ? false : `needs ${missing}`);
}

/** Whether this machine uses cgroups v1, like the machine on which Nomad's results were recorded. */
export const hasCgroupsV1 = existsSync('/sys/fs/cgroup/memory');

/** Boots a machine, runs the parts on one agent, and returns what was observed in each. */
export async function runMachine(
  product: Product,
  program: string,
  parts: readonly Part[],
): Promise<ReadonlyMap<Part, Observations>> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-conformance-'));
  const [boot = '', main = ''] = ['boot.sh', 'main.ts'].map((name) =>
    join(import.meta.dirname, 'machine', name),
  );
  try {
    // The directory becomes /var/lib, which tasks that run as other users must be able to traverse.
    chmodSync(directory, 0o755);
    await promisify(execFile)('bash', [boot, directory, process.execPath, main, product, program, ...parts]);
    return new Map(
      parts.map((part) => [part, JSON.parse(readFileSync(join(directory, 'peer', `${part}.json`), 'utf8'))]),
    );
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
