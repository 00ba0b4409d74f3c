// SPDX-License-Identifier: MPL-2.0
// Detects files that are bind-mounted into a container individually. Pure.

import { posix } from 'node:path';

/**
 * Whether a driver's `config` mounts this single file, as in `volumes = ["local/x.conf:/etc/x.conf"]` or a mount's
 * source. `path` is relative to the task directory.
 */
export function isMountedAlone(config: Readonly<Record<string, unknown>> | null, path: string): boolean {
  const volumes = listOf(config?.['volumes']).map((volume) => String(volume).split(':', 1)[0] ?? '');
  const mounts = [...listOf(config?.['mount']), ...listOf(config?.['mounts'])];
  const sources = mounts.map((mount) =>
    typeof mount === 'object' && mount !== null ? String((mount as { source?: unknown }).source ?? '') : '',
  );
  return [...volumes, ...sources].some((source) => source !== '' && posix.normalize(source) === path);
}

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  return value === undefined || value === null ? [] : [value];
}
