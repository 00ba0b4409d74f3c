// SPDX-License-Identifier: MPL-2.0
// Converts a task's CPU shares to a cgroup v2 weight as the host's container runtime does, so that a task without a
// container competes on equal terms.

import { mustRunProgram } from '#base';

/** Timeout in milliseconds for a runtime to print its version. After it, the runtime counts as absent. */
const versionTimeoutMs = 10_000;
/** The first version of each runtime that maps the default shares, 1,024, to the default weight, 100. */
const logarithmicSince = { runc: '1.3.2', crun: '1.23' };

/** Returns the weight (1 to 10,000) for cgroup v1's shares (2 to 262,144), given the runtime's `--version` output. */
export function cpuWeight(shares: number, runtimeVersion: string): number {
  const bounded = Math.min(Math.max(shares, 2), 262_144);
  const [, name, version = ''] = /^(runc|crun) version (\d+(?:\.\d+)+)/.exec(runtimeVersion) ?? [];
  const since = logarithmicSince[name as keyof typeof logarithmicSince];
  if (!name || version.localeCompare(since, 'en', { numeric: true }) < 0)
    return 1 + Math.floor(((bounded - 2) * 9_999) / 262_142);
  const bits = Math.log2(bounded);
  return Math.ceil(10 ** (((bits - 1) * (bits + 126)) / 612));
}

/** Returns the `--version` output of runc, or else of crun. Empty if the host has neither. */
export async function readRuntimeVersion(): Promise<string> {
  for (const name of Object.keys(logarithmicSince)) {
    const run = mustRunProgram(name, ['--version'], { timeoutMs: versionTimeoutMs });
    const result = await run.catch(() => undefined);
    if (result) return result.stdout;
  }
  return '';
}
