// SPDX-License-Identifier: MPL-2.0
// Runs a benchmark in its own process, cgroup and network namespaces, so that it reaches no other host and leaves
// nothing behind. Needs root and Linux.

import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { join } from 'node:path';

const boot = join(import.meta.dirname, '../conformance/nomad/machine/boot.sh');
/** The default is inside the checkout, because /tmp may be in memory, where durable writes cost nothing. */
const cache = process.env['SERAI_BENCH_DIR'] ?? join(import.meta.dirname, '../../../../.cache');

/** Runs a benchmark file in isolation, and returns whether it succeeded. At the timeout, all its processes are killed. */
export function runIsolated(
  file: string,
  options: { readonly timeoutSeconds: number; readonly env?: Readonly<Record<string, string>> },
): boolean {
  mkdirSync(cache, { recursive: true });
  using directory = mkdtempDisposableSync(join(cache, 'bench-'));
  // The directory becomes /var/lib, which tasks that run as other users must be able to traverse.
  chmodSync(directory.path, 0o755);
  const isolation = { TMPDIR: '/var/lib', SERAI_BENCH_DIR: '/var/lib' };
  const limit = ['timeout', '--verbose', '--foreground', '--signal=KILL', String(options.timeoutSeconds)];
  const { status } = spawnSync(
    'bash',
    [boot, directory.path, ...limit, process.execPath, '--expose-gc', file],
    {
      stdio: 'inherit',
      env: { ...process.env, ...options.env, ...isolation },
    },
  );
  return status === 0;
}
