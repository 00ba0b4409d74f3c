// SPDX-License-Identifier: MPL-2.0
// Invalidates workload identities in other systems, which know only the signing keys and an identity's expiry.

import type { Allocation } from '@serai/api';
import { findTaskGroup, isTerminal, restartsOnWithdrawal } from '#model';
import {
  credentialNotices,
  deletionOf,
  rootKeys,
  type StateReader,
  userHistoryStart,
  withdrawRootKeys,
} from '#state';
import type { KeyringContext } from './context.ts';

/** Whether Vault or another system may accept this region's workload identities. */
export const hasRelyingParties = ({ vaults, keyring }: Pick<KeyringContext, 'vaults' | 'keyring'>): boolean =>
  keyring.options.issuer !== '' || vaults.all.some(({ auth }) => auth.kind === 'identity');

/** Whether identities that were copied before the records of exposure began are still valid. */
export const publishesUnrecordedKey = (state: StateReader): boolean =>
  rootKeys(state).some((key) => !key.Withdrawn && key.CreateIndex < userHistoryStart(state));

/** Whether a namespace's identities may be accepted elsewhere. A recipient needs only the published keys for that. */
export function needsWithdrawal(
  context: Pick<KeyringContext, 'vaults' | 'keyring' | 'store'>,
  name: string,
): boolean {
  const state = context.store.snapshot();
  const hasIdentity = ({ Namespace, Job, TaskGroup }: Allocation): boolean =>
    Namespace === name &&
    (findTaskGroup(Job, TaskGroup)?.Tasks ?? []).some(({ Identities }) => Identities?.length);
  return (
    hasRelyingParties(context) ||
    (state.count('aclBootstrap') > 0 && publishesUnrecordedKey(state)) ||
    state.get('exposures', `namespace/${name}`) !== undefined ||
    state.list('allocs').some(hasIdentity)
  );
}

/**
 * Replaces the key that signs workload identities, and stops publishing the earlier ones. Running tasks get new identities
 * at once. With `isKeyStolen`, stored secrets are also encrypted again.
 */
export async function withdrawIdentities(
  { keyring, writes }: Pick<KeyringContext, 'keyring' | 'writes'>,
  how: { readonly isKeyStolen: boolean },
): Promise<void> {
  await keyring.rotate({ full: how.isKeyStolen });
  await writes.write('withdraw root keys', (tx) => withdrawRootKeys(tx, how));
}

/** Whether a namespace or a user was deleted, and all identities from before that were withdrawn. */
export function isWithdrawnSinceDeletion(
  state: StateReader,
  kind: 'namespace' | 'user',
  name: string,
): boolean {
  const row = deletionOf(state, kind, name);
  if (!row || (kind === 'namespace' && state.namespace(name))) return false;
  return row.Withdrawn === true || (credentialNotices(state).ReissueIndex ?? 0) > row.CreateIndex;
}

/** Counts the running tasks that a withdrawal restarts, except those of the allocations that end before it. */
export function tasksRestartedByWithdrawal(
  state: StateReader,
  ends: (alloc: Allocation) => boolean = () => false,
): number {
  let count = 0;
  for (const alloc of state.list('allocs')) {
    if (isTerminal(alloc) || ends(alloc)) continue;
    count += (findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks ?? []).filter(
      (task) => restartsOnWithdrawal(task) && alloc.TaskStates?.[task.Name]?.State === 'running',
    ).length;
  }
  return count;
}
