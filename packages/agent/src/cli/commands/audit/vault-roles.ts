// SPDX-License-Identifier: MPL-2.0
// Checks Vault's roles with the operator's own Vault token, which the servers don't have.

import type { PostureFinding } from '@serai/api';
import { AppError, systemRandom } from '#base';
import { vaultRoleCheck } from '#posture';
import type { CommandContext } from '../../command.ts';

/**
 * Completes a security posture report by checking Vault's roles with the operator's own Vault token, which the servers
 * lack. The results replace the servers' "not checked" findings.
 */
export async function withVaultRoles(
  context: CommandContext,
  findings: readonly PostureFinding[],
): Promise<PostureFinding[]> {
  const all: PostureFinding[] = [];
  for (const finding of findings)
    all.push(...(finding.Check === vaultRoleCheck.id ? await checked(context, finding) : [finding]));
  return all;
}

const trimmed = (address: string): string => address.replace(/(?<!\/)\/+$/, '');

async function checked({ env, clock }: CommandContext, finding: PostureFinding): Promise<PostureFinding[]> {
  const { unsafeVaultRoles, vaultOf } = await import('#vault');
  try {
    // The token goes only to the operator's VAULT_ADDR, never to an address that the cluster names.
    const { caller, token, address } = vaultOf(env, { clock, random: systemRandom });
    if (!trimmed(finding.Where).endsWith(` at ${trimmed(address)}`))
      throw new AppError('invalid', `VAULT_ADDR is ${address}`);
    return (await unsafeVaultRoles(caller, token)).map(({ path, problem, fix }) => ({
      ...finding,
      Severity: vaultRoleCheck.severity,
      Where: `${finding.Where}, ${path}`,
      What: problem,
      Fix: fix,
    }));
  } catch (error) {
    // Medium severity fails the command by default, because an unknown result must not pass.
    return [
      {
        ...finding,
        Severity: 'medium',
        What: `its roles could not be checked: ${AppError.from(error).message}`,
      },
    ];
  }
}
