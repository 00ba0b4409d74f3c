// SPDX-License-Identifier: MPL-2.0
// Detects a server whose configured region has changed, which its peers would reject without a useful reason. A server
// that is the only member adopts the new name.

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentOptions } from '../options.ts';

export function otherRegion({
  dataDir,
  region,
  server,
}: Pick<AgentOptions, 'dataDir' | 'region' | 'server'>): string | undefined {
  if (!server) return undefined;
  const before = regionIn(join(dataDir, 'server', 'etcd', 'peer.pem'));
  if (before === undefined || before === region) return undefined;
  return `this server belongs to region "${before}", and the configuration says "${region}": the other servers know it by the old name. Set region = "${before}" again; to change the name, see docs/guides/operating.md, "Rename a region"`;
}

function regionIn(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  try {
    const { subjectAltName = '' } = new X509Certificate(readFileSync(path));
    return /DNS:server\.([^,\s]+)\.(?:nomad|serai)(?:,|$)/.exec(subjectAltName)?.[1];
  } catch {
    // Damage is told by who needs the file.
    return undefined;
  }
}
