// SPDX-License-Identifier: MPL-2.0
// Looks up the Vault policies of a job's submitter: always if `vault.allow_unauthenticated` is false, and else for tenants.

import type { Job } from '@serai/api';
import { AppError, Secret } from '#base';
import { tasksOf } from '#model';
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
 * The results of looking up the Vault token submitted with a job, by Vault cluster name. Clusters that need no
 * token for this job are omitted.
 */
export type VaultTokenLookups = ReadonlyMap<string, VaultTokenLookup>;

/**
 * Looks up the submitter's token in each Vault cluster that the job uses and that requires one. A tenant needs one for
 * any policy that `admitted`, a stored version of the job, doesn't have.
 */
export async function lookUpVaultTokens(
  vaults: VaultClusters,
  job: Job,
  { token, admitted }: { readonly token: string; readonly admitted: Job | undefined },
): Promise<VaultTokenLookups> {
  const isTenant = Boolean(job.ConfinedAs) && job.Namespace !== 'default';
  const held = admitted && policiesByCluster(admitted);
  const found = new Map<string, VaultTokenLookup>();
  for (const [name, policies] of policiesByCluster(job)) {
    const auth = vaults.find(name)?.auth;
    const addsPolicy = !policies.isSubsetOf(held?.get(name) ?? new Set());
    if (auth?.kind === 'token' && (!auth.allowUnauthenticated || (isTenant && addsPolicy)))
      found.set(name, await lookUpToken(vaults, name, token.trim()));
  }
  return found;
}

function policiesByCluster(job: Job): Map<string, Set<string>> {
  const blocks = tasksOf(job).flatMap(({ Vault }) => Vault ?? []);
  const byCluster = Map.groupBy(blocks, ({ Cluster }) => Cluster || defaultVaultCluster);
  return new Map(
    [...byCluster].map(([name, own]) => [name, new Set(own.flatMap(({ Policies }) => Policies ?? []))]),
  );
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
