// SPDX-License-Identifier: MPL-2.0
// The response of GET /v1/agent/tls.

import type { AgentTls as AgentTlsState } from '@serai/api';
import { keyIdOf, type TlsMaterial, type TlsSession, type TlsSetup } from '#pki';

/** Maximum number of plaintext peers listed in the TLS status. Further ones are omitted. */
const maxPlainPeers = 100;

/** An agent's TLS setup, its generation and its open connections. */
interface TlsStateInput {
  readonly setup: TlsSetup | undefined;
  readonly generation: number;
  readonly sessions: readonly TlsSession[];
}

/** Describes an agent's TLS settings, certificate and connections for the API. */
export function tlsState({ setup, generation, sessions }: TlsStateInput): AgentTlsState {
  const plain = sessions.filter(({ encrypted }) => !encrypted);
  const kinds = [...new Set(sessions.map(({ kind }) => kind))].sort();
  return {
    HTTP: setup?.rules.http ?? false,
    RPC: setup?.rules.rpc ?? 'off',
    VerifyServerHostname: setup?.rules.verifyServerHostname ?? false,
    VerifyHTTPSClient: setup?.rules.verifyHttpsClient ?? false,
    Generation: generation,
    Certificate: setup ? certificate(setup.material) : null,
    TrustedKeyIDs: setup?.material.cas.map(keyIdOf) ?? null,
    Warnings: [...(setup?.material.warnings ?? [])],
    Connections: kinds.map((kind) => {
      const all = sessions.filter((session) => session.kind === kind);
      const encrypted = all.filter((session) => session.encrypted).length;
      return { Kind: kind, Plain: all.length - encrypted, Encrypted: encrypted };
    }),
    PlainPeers: plain.slice(0, maxPlainPeers).map(({ kind, remote }) => `${kind} ${remote}`),
  };
}

function certificate({ identity, root }: TlsMaterial): NonNullable<AgentTlsState['Certificate']> {
  return {
    Names: [...identity.names],
    Issuer: identity.issuer,
    Serial: identity.serial,
    NotBefore: new Date(identity.notBeforeMs).toISOString(),
    NotAfter: new Date(identity.notAfterMs).toISOString(),
    RootKeyID: keyIdOf(root),
  };
}
