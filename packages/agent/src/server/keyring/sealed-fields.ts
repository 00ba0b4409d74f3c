// SPDX-License-Identifier: MPL-2.0
// Every place of the state that holds something sealed by a root key. Whoever seals a field declares it here: by this list
// data moves to a new key, and a key that is still needed stays.

import type { CsiVolumeRow } from '#model';
import { rootKeyIdOf, type Sealer } from '#secrets';
import type { PkiAuthorityRow, Rows, StateReader, TableName, Tx, VariableRow } from '#state';

export interface SealedField<N extends TableName = TableName> {
  readonly table: N;
  /** '' : there is nothing in this row */
  readonly read: (row: Rows[N]) => string;
  /** the very text that it was sealed for */
  readonly purpose: (row: Rows[N]) => string;
  readonly replace: (row: Rows[N], sealed: string) => Rows[N];
}

function field<N extends TableName>(declared: SealedField<N>): SealedField {
  // Its functions are called with rows of its own table only.
  return declared as unknown as SealedField;
}

export const variablePurpose = (of: Pick<VariableRow, 'Namespace' | 'Path'>): string =>
  `variable ${of.Namespace}/${of.Path}`;
export const csiSecretsPurpose = (of: Pick<CsiVolumeRow, 'Namespace' | 'ID'>): string =>
  `CSI volume ${of.Namespace}/${of.ID}`;
export const authorityPurpose = (id: string): string => `CA ${id}`;
export const tokenSecretPurpose = (accessorId: string): string => `ACL token ${accessorId}`;
export const clientSecretPurpose = (method: string): string => `OIDC client secret of ${method}`;

export const sealedFields: readonly SealedField[] = [
  field<'variables'>({
    table: 'variables',
    read: (row) => row.Sealed,
    purpose: variablePurpose,
    replace: (row, Sealed) => ({ ...row, Sealed }),
  }),
  field<'pkiAuthorities'>({
    table: 'pkiAuthorities',
    read: (row: PkiAuthorityRow) => row.SealedKey,
    purpose: (row) => authorityPurpose(row.ID),
    replace: (row, SealedKey) => ({ ...row, SealedKey }),
  }),
  field<'aclTokens'>({
    table: 'aclTokens',
    read: ({ SealedSecret }) => SealedSecret ?? '',
    purpose: ({ AccessorID }) => tokenSecretPurpose(AccessorID),
    replace: (row, SealedSecret) => ({ ...row, SealedSecret }),
  }),
  field<'aclAuthMethods'>({
    table: 'aclAuthMethods',
    read: ({ Config }) => Config?.OIDCClientSecret ?? '',
    purpose: ({ Name }) => clientSecretPurpose(Name),
    replace: (row, OIDCClientSecret) => ({
      ...row,
      Config: row.Config && { ...row.Config, OIDCClientSecret },
    }),
  }),
  field<'csiVolumes'>({
    table: 'csiVolumes',
    read: (row) => row.SealedSecrets,
    purpose: csiSecretsPurpose,
    replace: (row, SealedSecrets) => ({ ...row, SealedSecrets }),
  }),
];

/** Whether something can be opened with this root key only. */
export function isKeyInUse(state: StateReader, id: string): boolean {
  return sealedFields.some(({ table, read }) => {
    for (const row of state.list(table)) if (rootKeyIdOf(read(row)) === id) return true;
    return false;
  });
}

/** Whether the state has anything that needs a sealing key to be opened. */
export function holdsSealed(state: StateReader): boolean {
  return sealedFields.some(({ table, read }) => {
    for (const row of state.list(table)) if (read(row) !== '') return true;
    return false;
  });
}

/** Whether something is sealed by no root key: a version before them has written it. */
export function holdsOld(state: StateReader): boolean {
  return sealedFields.some(({ table, read }) => {
    for (const row of state.list(table)) {
      if (read(row) !== '' && rootKeyIdOf(read(row)) === undefined) return true;
    }
    return false;
  });
}

/** A sealed field as it is, and sealed anew. */
interface Move {
  readonly field: SealedField;
  readonly key: string;
  readonly from: string;
  readonly to: string;
}

/** Fields that are sealed by another key than the active one, at most `limit` of them, sealed by it. */
export function resealed(
  state: StateReader,
  by: { readonly sealer: Sealer; readonly activeId: string; readonly limit: number },
): readonly Move[] {
  const moves: Move[] = [];
  for (const each of sealedFields) {
    for (const [key, row] of state.tables[each.table].rows.entries()) {
      const from = each.read(row);
      if (from === '' || rootKeyIdOf(from) === by.activeId) continue;
      const purpose = each.purpose(row);
      moves.push({ field: each, key, from, to: by.sealer.seal(by.sealer.open(from, purpose), purpose) });
      if (moves.length >= by.limit) return moves;
    }
  }
  return moves;
}

/** For readers nothing has changed, so a row keeps its index. What was written meanwhile is left alone. */
export function applyResealed(tx: Tx, moves: readonly Move[]): void {
  for (const { field: each, key, from, to } of moves) {
    const row = tx.get(each.table, key);
    if (row && each.read(row) === from) tx.put(each.table, each.replace(row, to));
  }
}
