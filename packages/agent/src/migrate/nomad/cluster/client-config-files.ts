// SPDX-License-Identifier: MPL-2.0
// Writes the configuration files for the clients of a migrated Nomad cluster.

import { join } from 'node:path';
import { writeFileAtomic } from '#base';
import type { ClientConfigs } from './client-config.ts';
import { note, type PreflightFinding } from './finding.ts';

/** Writes the files that migrated clients need into a local directory, and returns the findings that explain them. */
export async function writeClientConfigs(
  directory: string,
  { files, findings }: ClientConfigs,
): Promise<PreflightFinding[]> {
  for (const [name, text] of files)
    await writeFileAtomic(join(directory, name), text, { directoryMode: 0o700 });
  if (files.size === 0) return [...findings];
  const names = [...files.keys()].sort().join(', ');
  return [
    ...findings,
    note(
      `wrote client configuration to ${directory} (${names}): review it, and add it to "serai import client" with -config`,
    ),
  ];
}
