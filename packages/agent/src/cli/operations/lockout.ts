// SPDX-License-Identifier: MPL-2.0
// The CLI's part in the lockout of a machine, a team or a person: it follows the operation, and revokes Vault tokens.

import { type Operation, routes } from '@serai/api';
import { AppError, systemRandom } from '#base';
import type { VaultLoginFilter } from '#vault';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { describeFailure, isCanceled } from '../failure.ts';
import { followOperation } from './follow.ts';
import type { Terminal } from './progress.ts';

/** Adds to a lockout's error that Vault tokens may still work, and how to finish it. */
export function unfinishedCascade(cause: unknown): unknown {
  if (isCanceled(cause)) return cause;
  return new Error(
    `${describeFailure(cause).message}\nVault tokens and copied workload identities may still work. Run this command again to finish, once the servers and you can reach Vault.`,
    { cause },
  );
}

/**
 * Revokes the matching logins with the user's Vault token, and reports their number. `serversAddress` is only suggested,
 * so that the token goes nowhere but where its user says. @throws Error that says how to resume
 */
async function revokeInVault(
  { env, clock, ui }: Pick<CommandContext, 'env' | 'clock' | 'ui'>,
  filter: VaultLoginFilter,
  serversAddress: string,
): Promise<void> {
  const { revokeVaultLogins, vaultOf } = await import('#vault');
  try {
    if (!env['VAULT_ADDR'] && !env['BAO_ADDR']) throw new Error('VAULT_ADDR is not set');
    const { caller, token, address } = vaultOf(env, { clock, random: systemRandom });
    ui.output(`Revoked ${await revokeVaultLogins(caller, token, filter)} tokens in Vault at ${address}`);
  } catch (cause) {
    const { code, message } = AppError.from(cause);
    const how =
      code === 'unavailable'
        ? `once you can reach Vault, which the servers know as ${serversAddress}`
        : `with VAULT_ADDR=${serversAddress}, and a VAULT_TOKEN that may list, look up and revoke accessors`;
    throw new Error(
      `Everything else is done, but its Vault tokens may still work: ${message}\nRun this command again ${how}.`,
      { cause },
    );
  }
}

/** Returns the ID of the latest lockout operation of a person or a namespace, if there is one. */
export async function cascadeId({ client }: Api, Kind: string, Name: string): Promise<string | undefined> {
  const body = { Kind, Name, Cascade: true, Spec: '' };
  return (await client.value(routes.overview.changeImpact, { body })).OperationID;
}

/** Follows a lockout until it has succeeded or needs a person. @throws Error if it fails */
export async function followLockout(
  context: Terminal,
  api: Api,
  { id, ...callbacks }: { readonly id: string; readonly onState?: (operation: Operation) => Promise<void> },
): Promise<Operation> {
  const operation = { ID: id, Namespace: '', Description: 'lockout' };
  const now = await followOperation(context, api, { operation, isLockout: true, ...callbacks });
  if (now.Error !== '') throw new Error(`${now.Error}\nRun this command again to resume.`);
  return now;
}

interface VaultStep extends VaultLoginFilter {
  readonly address: string;
  readonly operationId: string | undefined;
  /** Has the affected jobs' running tasks replace their tokens. */
  readonly recheck?: () => Promise<unknown>;
}

/** Takes the step of a lockout that needs the user's Vault token, and reports that to the servers. */
export async function takeVaultStep(context: CommandContext, api: Api, step: VaultStep): Promise<void> {
  if (step.mounts.length === 0) return;
  const { operationId: id } = step;
  const isAwaited = id && (await followLockout(context, api, { id })).Needs;
  // Tasks have lost their tokens even if it failed partway.
  await revokeInVault(context, step, step.address).finally(step.recheck);
  if (!isAwaited) return;
  await api.client.value(routes.operation.resolve, { params: { id } });
  await followLockout(context, api, { id });
}
