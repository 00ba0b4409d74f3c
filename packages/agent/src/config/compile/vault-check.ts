// SPDX-License-Identifier: MPL-2.0
// Validates the configuration's `vault` blocks.

import type { AgentSettings } from '../schema/agent.ts';
import type { Problems } from './problems.ts';

type VaultSettings = AgentSettings['vault'];

/** Tokens of tasks live for at least so long. Milliseconds. */
const leastTokenTtlMs = 300_000;

export function checkVault(settings: AgentSettings, problems: Problems): void {
  const isServer = settings.server.enabled;
  checkOne(settings.vault, 'vault', { problems, isServer });
  for (const [name, vault] of Object.entries(settings.vaultClusters))
    checkOne(vault, `vault_clusters.${name}`, { problems, isServer });
}

function checkOne(
  vault: VaultSettings,
  path: string,
  { problems, isServer }: { readonly problems: Problems; readonly isServer: boolean },
): void {
  if (!vault.enabled) return;
  const { address } = vault;
  if (address.trim() === '') problems.error(`${path}.address`, 'Vault address must be set');
  else if (!/^https?:\/\/[^/\s]/i.test(address.trim())) {
    problems.error(
      `${path}.address`,
      `${JSON.stringify(address)} is no address of a vault: write "https://${address.trim().replace(/^.*:\/\//, '')}"`,
    );
  }
  if ((vault.certFile === '') !== (vault.keyFile === ''))
    problems.error(`${path}.cert_file`, 'cert_file and key_file go together: the other one is missing');
  if (!isServer) return;
  if (vault.taskTokenTtlMs < leastTokenTtlMs)
    problems.error(`${path}.task_token_ttl`, 'ChildTokenTTL is less than minimum allowed of 5m0s');
  checkWay(vault, path, problems);
}

function checkWay(vault: VaultSettings, path: string, problems: Problems): void {
  const hasToken = (vault.token?.reveal().trim() ?? '') !== '';
  const hasIdentity = vault.defaultIdentity.aud.length > 0;
  if (hasToken && hasIdentity) {
    problems.warning(
      `${path}.default_identity`,
      'tasks log in to Vault by their identity (default_identity); token, allow_unauthenticated and task_token_ttl count only for jobs that were submitted before. Submit those again, then remove the token.',
    );
  }
  if (!hasToken && !hasIdentity) {
    problems.warning(
      `${path}.enabled`,
      'no Vault token is set (vault.token or VAULT_TOKEN), so tasks log in by their identity, with audience "vault.io". `serai vault setup` prepares Vault for that. To have servers make the tokens instead, give them one.',
    );
  }
}
