// SPDX-License-Identifier: MPL-2.0
// Validates the configuration's `vault` blocks.

import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

type VaultSettings = AgentSettings['vault'];

/** Minimum `task_token_ttl` in milliseconds. */
const leastTokenTtlMs = 300_000;

/** Validates the configuration's `vault` blocks. */
export function checkVault(settings: AgentSettings, problems: ConfigProblems): void {
  const isServer = settings.server.enabled;
  checkOne(settings.vault, 'vault', { problems, isServer, signsCa: settings.tls.vaultPki !== '' });
  for (const [name, vault] of Object.entries(settings.vaultClusters))
    checkOne(vault, `vault_clusters.${name}`, { problems, isServer });
}

function checkOne(
  vault: VaultSettings,
  path: string,
  {
    problems,
    isServer,
    signsCa,
  }: { readonly problems: ConfigProblems; readonly isServer: boolean; readonly signsCa?: boolean },
): void {
  if (!vault.enabled) return;
  const { address } = vault;
  if (address.trim() === '') problems.error(`${path}.address`, 'Vault address must be set');
  else if (!/^https?:\/\/[^/\s]/i.test(address.trim())) {
    problems.error(
      `${path}.address`,
      `${JSON.stringify(address)} is not a valid Vault address: use "https://${address.trim().replace(/^.*:\/\//, '')}"`,
    );
  }
  if ((vault.certFile === '') !== (vault.keyFile === ''))
    problems.error(`${path}.cert_file`, 'cert_file and key_file must be set together');
  if (!isServer) return;
  if (vault.taskTokenTtlMs < leastTokenTtlMs)
    problems.error(`${path}.task_token_ttl`, 'ChildTokenTTL is less than minimum allowed of 5m0s');
  // With `tls.vault_pki`, the servers need their token even though tasks use workload identity.
  if (!(signsCa && vault.defaultIdentity.aud.length > 0)) checkAuthMethod(vault, path, problems);
}

function checkAuthMethod(vault: VaultSettings, path: string, problems: ConfigProblems): void {
  const hasToken = (vault.token?.reveal().trim() ?? '') !== '';
  const hasIdentity = vault.defaultIdentity.aud.length > 0;
  if (hasToken && hasIdentity) {
    problems.warning(
      `${path}.default_identity`,
      'tasks log in to Vault with their workload identity (default_identity); token, allow_unauthenticated and task_token_ttl apply only to jobs that were submitted earlier. Resubmit those jobs, then remove the token.',
    );
  }
  if (!hasToken && !hasIdentity) {
    problems.warning(
      `${path}.enabled`,
      'no Vault token is set (vault.token or VAULT_TOKEN), so tasks log in with their workload identity, with audience "vault.io". `serai vault setup` prepares Vault for that. To have the servers create tokens instead, set a token and create_from_role.',
    );
  }
}
