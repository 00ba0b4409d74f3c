// SPDX-License-Identifier: MPL-2.0
// How to reach the HTTP API of an agent on this machine with that agent's own certificate.

import { join } from 'node:path';
import type { ApiTransport } from '@serai/api';

/** Paths of the PEM files for a mutual TLS connection. */
export interface TlsFiles {
  readonly caCert: string;
  readonly clientCert: string;
  readonly clientKey: string;
}

/** The address of a local agent's HTTP API, and the credentials for it. */
export interface AgentAccess {
  /** URL of the API. */
  readonly address: string;
  /** The name to verify in the agent's certificate. */
  readonly serverName: string;
  /** Undefined for plain HTTP. */
  readonly files: TlsFiles | undefined;
}

/** Opens a connection to a local agent's HTTP API. The caller closes it. */
export type ConnectToAgent = (agent: AgentAccess) => { readonly send: ApiTransport; close(): void };

/** Returns the paths of the TLS files that the built-in CA issued to an agent. */
export function issuedFiles(dataDir: string, role: 'server' | 'client'): TlsFiles {
  const pki = join(dataDir, role, 'pki');
  return {
    caCert: join(pki, 'ca.pem'),
    clientCert: join(pki, 'certificate.pem'),
    clientKey: join(pki, 'key.pem'),
  };
}
