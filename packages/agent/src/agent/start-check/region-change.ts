// SPDX-License-Identifier: MPL-2.0
// Detects a server whose configured region has changed, which its peers would reject without a useful reason. A server
// that is the only member adopts the new name.

import { join } from 'node:path';
import { serverRegionIn } from '#pki';
import type { AgentOptions } from '../options.ts';

/** Returns an error message if a server's configured region differs from the one that its etcd peers know. */
export function regionChangeError({
  dataDir,
  region,
  server,
}: Pick<AgentOptions, 'dataDir' | 'region' | 'server'>): string | undefined {
  if (!server) return undefined;
  const before = serverRegionIn(join(dataDir, 'server', 'etcd', 'peer.pem'));
  if (before === undefined || before === region) return undefined;
  return `this server belongs to region "${before}", and the configuration says "${region}": the other servers know it by the old name. Restore region = "${before}", or see "Rename a region" in docs/guides/operating.md`;
}
