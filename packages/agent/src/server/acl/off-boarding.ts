// SPDX-License-Identifier: MPL-2.0
// Off-boards a person: deletes their tokens, and replaces the credentials of tasks that they could copy.

import {
  deleteReferenced,
  deletionOf,
  openOperations,
  recordCascade,
  requestVaultRecheck,
  resetExposure,
} from '#state';
import { jwtMounts } from '#vault';
import type { CascadeCall } from '../core/cascade.ts';
import { stampFor } from '../core/stamp.ts';
import { offBoardCommand } from '../keyring/unfinished-lockouts.ts';
import { isWithdrawnSinceDeletion, withdrawIdentities } from '../keyring/withdrawal.ts';
import { awaitLockout } from '../operations/await-lockout.ts';
import type { OperationKind } from '../operations/kind.ts';
import { startOperation } from '../operations/start.ts';
import { vaultKeysStep, vaultTokensStep } from '../operations/vault-steps.ts';
import type { AclContext } from './context.ts';
import { exposureOfPerson, type Person } from './person-exposure.ts';

/** Maximum number of characters of each line about exposed secrets that an off-boarding keeps for its log. */
const maxNoteLength = 500;

interface PersonArgs {
  readonly Name: string;
  /** What the person could read. */
  readonly Notes: readonly string[];
}

/** The operation that replaces what a person could copy. Their tokens are deleted in the commit that starts it. */
export const personCascadeKind: OperationKind<AclContext, PersonArgs> = {
  name: 'person-cascade',
  permissions: () => ({ read: 'management', write: 'management' }),
  lockoutCommand: ({ Name }) => offBoardCommand(Name),
  outlivesSnapshotRestore: true,
  steps: {
    list: {
      description: 'List the secrets that you have to replace',
      run: ({ log, args }) => log(...args.Notes),
    },
    identity: {
      description: 'Replace the key that signs workload identities',
      run: async ({ context, args }) => {
        if (!isWithdrawnSinceDeletion(context.store.snapshot(), 'user', args.Name))
          await withdrawIdentities(context, { isKeyStolen: false });
      },
    },
    vault: vaultKeysStep,
    vaultTokens: vaultTokensStep,
  },
  // From now on, a repetition only lists the secrets.
  onEnd: (tx, { Status, Args: { Name: name } }) => {
    const row = deletionOf(tx, 'user', name);
    if (row && Status === 'succeeded' && openOperations(tx, `user/${name}`).length === 0)
      tx.put('deletions', { ...row, Exposed: [], ModifyIndex: tx.index });
  },
};

/**
 * Deletes a person's tokens, and waits until the identities that they could copy are withdrawn. A repetition resumes after
 * a failure, and has tasks replace the Vault tokens that the operator has revoked meanwhile. Returns the deletion's index.
 */
export async function offBoardPerson(
  context: AclContext,
  person: Person,
  { cascade, by, signal }: CascadeCall,
): Promise<number> {
  const { namespaces, isCurrent, secrets, missingHistory } = exposureOfPerson(context, person, cascade);
  const { name } = person;
  const user = { kind: 'user', name } as const;
  const lock = `user/${name}`;
  const withdraws = namespaces.length > 0;
  const Notes = [missingHistory, ...secrets]
    .filter(Boolean)
    .map((line) =>
      line.length > maxNoteLength ? `${line.slice(0, maxNoteLength)}… (all: ${offBoardCommand(name)})` : line,
    );
  const request = {
    kind: personCascadeKind,
    namespace: '',
    description: `off-boarding of ${name}`,
    locks: [lock],
    args: { Name: name, Notes },
    by,
    steps: [
      'list',
      ...(withdraws ? ['identity', 'vault'] : []),
      ...(withdraws && jwtMounts(context.vaults.all).length > 0 ? ['vaultTokens'] : []),
    ],
  };
  const stamp = stampFor(context);
  const { index } = await context.writes.write('delete ACL tokens', (tx) => {
    deleteReferenced(tx, user, cascade);
    resetExposure(tx, `user/${name}`);
    const Withdrawn = !isCurrent && isWithdrawnSinceDeletion(tx, 'user', name);
    if (isCurrent || secrets.length > 0)
      recordCascade(tx, user, { Exposed: namespaces, Secrets: secrets, Withdrawn });
    if (!isCurrent && withdraws) requestVaultRecheck(tx);
    if (isCurrent || openOperations(tx, lock).length === 0) startOperation(tx, request, stamp());
  });
  await awaitLockout(context, { lock, signal });
  return index;
}
