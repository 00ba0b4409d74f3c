// SPDX-License-Identifier: MPL-2.0
// Reports running tasks whose secrets are not in memory, as a condition of the node.

import { conditionAttributes } from '@serai/api';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import type { Fingerprinter } from '../fingerprint/fingerprinter.ts';

/** Interval in milliseconds between looks at the tasks' secrets directories. */
const periodMs = 30_000;
/** Maximum number of allocations that the condition names. */
const maxNamedAllocs = 5;

/**
 * Returns the fingerprinter that finds them. An agent that may not mount has such tasks, and so may one that was
 * upgraded from a release whose mounts failed on current distributions.
 */
export function secretsOnDiskFingerprinter(
  runners: () => readonly Pick<AllocRunner, 'id' | 'isOver' | 'dir' | 'tasks'>[],
  canMount: () => boolean,
): Fingerprinter {
  return {
    name: 'secrets_on_disk',
    periodMs,
    detect: async () => {
      const ids = new Set<string>();
      for (const { id, isOver, dir, tasks } of runners())
        for (const name of isOver ? [] : tasks.keys())
          if (await dir.hasSecretsOnDisk(name)) ids.add(id.slice(0, 8));
      if (ids.size === 0) return { attributes: {} };
      const named =
        [...ids].slice(0, maxNamedAllocs).join(', ') + (ids.size > maxNamedAllocs ? ' and others' : '');
      const restart =
        'run "serai alloc restart" for each: that erases the files and keeps them in memory. Then rotate the secrets';
      const condition = {
        kind: 'protection',
        id: 'secrets-on-disk',
        what: `secrets are stored on disk in plain text, in allocations ${named}`,
        fix: canMount() ? restart : `run the agent as root, and ${restart}`,
      } as const;
      return { attributes: conditionAttributes([condition]) };
    },
  };
}
