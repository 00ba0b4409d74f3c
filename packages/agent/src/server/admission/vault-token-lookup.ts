// SPDX-License-Identifier: MPL-2.0
// Looks up the Vault policies of a job's submitter, when `vault.allow_unauthenticated` is false.

import type { Job } from '@serai/api';
import { AppError, Secret } from '#base';
import { defaultVaultCluster, type VaultClusters } from '#vault';

/**
 * The result of looking up the Vault token submitted with a job: its policies (`known`), no token (`silent`), or a
 * failure (`refused`).
 */
export type VaultTokenLookup =
  | { readonly kind: 'known'; readonly policies: readonly string[] }
  | { readonly kind: 'silent' }
  | { readonly kind: 'refused'; readonly reason: string };

/**
 * The results of looking up the Vault token submitted with a job, by Vault cluster name. Clusters that allow
 * unauthenticated submissions are omitted.
 */
export type VaultTokenLookups = ReadonlyMap<string, VaultTokenLookup>;

/** Looks up the submitter's token in each Vault cluster that the job uses and that requires one. */
export async function lookUpVaultTokens(
  vaults: VaultClusters,
  job: Job,
  token: string,
): Promise<VaultTokenLookups> {
  const tasks = (job.TaskGroups ?? []).flatMap(({ Tasks }) => Tasks ?? []);
  const used = new Set(tasks.flatMap(({ Vault }) => (Vault ? [Vault.Cluster || defaultVaultCluster] : [])));
  const found = new Map<string, VaultTokenLookup>();
  for (const name of used) {
    const auth = vaults.find(name)?.auth;
    if (auth?.kind === 'token' && !auth.allowUnauthenticated)
      found.set(name, await lookUpToken(vaults, name, token.trim()));
  }
  return found;
}

async function lookUpToken(vaults: VaultClusters, name: string, token: string): Promise<VaultTokenLookup> {
  if (token === '') return { kind: 'silent' };
  try {
    const { policies, identityPolicies } = await vaults.issuer(name).lookUp(new Secret(token));
    return { kind: 'known', policies: [...policies, ...identityPolicies] };
  } catch (error) {
    return { kind: 'refused', reason: AppError.from(error).message };
  }
}
