// SPDX-License-Identifier: MPL-2.0
// Checks a Consul configuration for the gossip key and certificates that Serai, unlike Consul, requires of multiple servers.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { CompiledConfig } from '#config';

/** Describes what a multi-server Consul configuration lacks. Returns undefined if it is complete or has one server. */
export function missingClusterSettings({
  server,
  join: { server: others },
  gossipKey,
  tls,
  dataDir,
}: Pick<CompiledConfig, 'server' | 'join' | 'gossipKey' | 'tls' | 'dataDir'>): string | undefined {
  const isOneOfSeveral =
    server.enabled && (server.bootstrapExpect > 1 || others.retryJoin.length + others.startJoin.length > 0);
  if (!isOneOfSeveral) return undefined;
  const needsKey = !gossipKey && !existsSync(join(dataDir, 'server', 'serf.keyring'));
  // A single server uses embedded storage, which needs no certificate.
  const needsCertificate = tls.certFile === '' && server.bootstrapExpect !== 1;
  if (!needsKey && !needsCertificate) return undefined;
  return [
    'a cluster with multiple servers requires settings that this configuration lacks:',
    ...(needsKey ? ['  - the same key on all agents: encrypt = "…"\n      consul keygen'] : []),
    ...(needsCertificate
      ? [
          '  - a certificate for each: ca_file, cert_file and key_file',
          '      consul tls ca create               once',
          '      consul tls cert create -server     for each server, and with -client for each client',
        ]
      : []),
  ].join('\n');
}
