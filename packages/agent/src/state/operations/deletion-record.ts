// SPDX-License-Identifier: MPL-2.0
// Records deletions, so that a restore revives no token and a reused name can be reported.

import type { StateReader } from '../reader.ts';
import type { DeletionRow } from '../tables/acl-rows.ts';
import { deletionKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';

/** Maximum number of recorded deletions of tokens and other objects. The oldest record is dropped first. */
const maxDeletionRecords = 100_000;

/** Records that an object was deleted. A token is recorded as the kind `secret`, by its hash. */
export function recordDeletion(tx: Tx, Kind: string, Name: string, most = maxDeletionRecords): void {
  const [oldest] = tx.count('deletions') >= most ? tx.list('deletions') : [];
  if (oldest) tx.delete('deletions', deletionKey(oldest));
  forgetDeletion(tx, Kind, Name);
  tx.put('deletions', { Kind, Name, CreateIndex: tx.index, ModifyIndex: tx.index });
}

/** Removes the record of a deletion. */
export function forgetDeletion(tx: Tx, kind: string, name: string): void {
  for (const row of [...tx.byIndex('deletions', 'name', `${kind}/${name}`)])
    tx.delete('deletions', deletionKey(row));
}

/** Whether an object of this kind and name was deleted at some time. */
export const wasDeleted = (state: StateReader, kind: string, name: string): boolean =>
  state.byIndex('deletions', 'name', `${kind}/${name}`).length > 0;

/** Returns the record of an object's latest deletion, if any. */
export const deletionOf = (state: StateReader, kind: string, name: string): DeletionRow | undefined =>
  state.byIndex('deletions', 'name', `${kind}/${name}`)[0];

/** Records a cascading deletion, with what a repetition of it needs to know. */
export function recordCascade(
  tx: Tx,
  { kind, name }: { readonly kind: string; readonly name: string },
  details: Pick<DeletionRow, 'Withdrawn' | 'Exposed' | 'Secrets'>,
): void {
  recordDeletion(tx, kind, name);
  const row = deletionOf(tx, kind, name);
  if (row) tx.put('deletions', { ...row, ...details });
}
