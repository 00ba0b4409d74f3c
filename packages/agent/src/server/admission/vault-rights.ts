// SPDX-License-Identifier: MPL-2.0
// What whoever submits a job may do in the vaults that it uses, where servers want to know (vault.allow_unauthenticated).

import type { Job } from '@serai/api';
import { AppError, Secret } from '#base';
import { defaultVaultCluster, type VaultClusters } from '#vault';

export type VaultRight =
  | { readonly kind: 'known'; readonly policies: readonly string[] }
  | { readonly kind: 'silent' }
  | { readonly kind: 'refused'; readonly reason: string };

/** By vault; those that let everybody submit are left out. */
export type VaultRights = ReadonlyMap<string, VaultRight>;

export async function vaultRightsOf(vaults: VaultClusters, job: Job, token: string): Promise<VaultRights> {
  const tasks = (job.TaskGroups ?? []).flatMap(({ Tasks }) => Tasks ?? []);
  const used = new Set(tasks.flatMap(({ Vault }) => (Vault ? [Vault.Cluster || defaultVaultCluster] : [])));
  const found = new Map<string, VaultRight>();
  for (const name of used) {
    const auth = vaults.find(name)?.auth;
    if (auth?.kind === 'token' && !auth.allowUnauthenticated)
      found.set(name, await rightOf(vaults, name, token.trim()));
  }
  return found;
}

async function rightOf(vaults: VaultClusters, name: string, token: string): Promise<VaultRight> {
  if (token === '') return { kind: 'silent' };
  try {
    const { policies, identityPolicies } = await vaults.issuer(name).lookUp(new Secret(token));
    return { kind: 'known', policies: [...policies, ...identityPolicies] };
  } catch (error) {
    return { kind: 'refused', reason: AppError.from(error).message };
  }
}
