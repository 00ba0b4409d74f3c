// SPDX-License-Identifier: MPL-2.0
// Revokes the Vault tokens that jobs got by logging in, with an operator's token. That includes tokens that no client knows.

import type { Secret } from '#base';
import { hasVaultReason } from '../error-reason.ts';
import type { VaultClusterOptions } from '../servers/options.ts';
import { stringOrEmpty, stringsOrEmpty, type VaultCaller } from '../vault-client.ts';
import { revokeByAccessor } from '../vault-tokens.ts';

/** Number of Vault tokens that are looked up at once. */
const lookupsAtOnce = 16;

/** Returns the auth methods through which tasks log in to Vault. */
export const jwtMounts = (clusters: readonly VaultClusterOptions[]): string[] =>
  clusters.flatMap(({ auth, jwtMount }) => (auth.kind === 'identity' && jwtMount) || []);

/** Returns the address of the first Vault that tasks log in to, or ''. */
export const jwtAddress = (clusters: readonly VaultClusterOptions[]): string =>
  clusters.find(({ auth }) => auth.kind === 'identity')?.server.address ?? '';

/** Selects the logins whose tokens are revoked. */
export interface VaultLoginFilter {
  readonly mounts: readonly string[];
  /** Both are '' for a token of a role that does not map these claims. */
  readonly matches: (namespace: string, jobId: string) => boolean;
}

/** Revokes the tokens of the matching logins with their leases, and returns their number. @throws AppError */
export async function revokeVaultLogins(
  vault: VaultCaller,
  token: Secret,
  { mounts, matches }: VaultLoginFilter,
): Promise<number> {
  const accessors = stringsOrEmpty(
    (await vault.call({ path: 'auth/token/accessors', method: 'LIST', token })).data['keys'],
  );
  let revoked = 0;
  const check = async (accessor: string): Promise<void> => {
    const found = await vault
      .call({ path: 'auth/token/lookup-accessor', token, body: { accessor } })
      .catch((error: unknown) => {
        // It has expired since it was listed.
        if (!hasVaultReason(error, 'unknown-accessor')) throw error;
      });
    const meta = (found?.data['meta'] ?? {}) as Readonly<Record<string, unknown>>;
    if (!mounts.some((mount) => found?.data['path'] === `auth/${mount}/login`)) return;
    if (!matches(stringOrEmpty(meta['nomad_namespace']), stringOrEmpty(meta['nomad_job_id']))) return;
    await revokeByAccessor(vault, token, accessor);
    revoked++;
  };
  for (let at = 0; at < accessors.length; at += lookupsAtOnce)
    await Promise.all(accessors.slice(at, at + lookupsAtOnce).map(check));
  return revoked;
}
