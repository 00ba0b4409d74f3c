// SPDX-License-Identifier: MPL-2.0
// Lists every stored field that is encrypted with a root key. Declare new ones here, so that key rotation re-encrypts them
// and doesn't remove a key that they still need.

import type { CsiVolumeRow } from '#model';
import { rootKeyIdOf, type Sealer } from '#secrets';
import type { CaRow, StateReader, TableName, TableRows, Tx, VariableRow } from '#state';

/** Describes a stored field that is encrypted with a root key. */
interface SealedField<N extends TableName = TableName> {
  readonly table: N;
  /** Returns the ciphertext, or '' if the row has none. */
  readonly read: (row: TableRows[N]) => string;
  /** Returns the associated data that the field was encrypted with. */
  readonly purpose: (row: TableRows[N]) => string;
  readonly replace: (row: TableRows[N], sealed: string) => TableRows[N];
}

function field<N extends TableName>(declared: SealedField<N>): SealedField {
  // Its functions are called with rows of its own table only.
  return declared as unknown as SealedField;
}

/** Returns the associated data (AEAD) that binds an encrypted Nomad variable to its namespace and path. */
export const variablePurpose = (of: Pick<VariableRow, 'Namespace' | 'Path'>): string =>
  `variable ${of.Namespace}/${of.Path}`;
/** Returns the associated data for encrypting a CSI volume's secrets. */
export const csiSecretsPurpose = (of: Pick<CsiVolumeRow, 'Namespace' | 'ID'>): string =>
  `CSI volume ${of.Namespace}/${of.ID}`;
/** Returns the associated data for encrypting a CA's private key. */
export const caKeyPurpose = (id: string): string => `CA ${id}`;
/** Returns the associated data for encrypting an ACL token's secret. */
export const tokenSecretPurpose = (accessorId: string): string => `ACL token ${accessorId}`;
/** Returns the associated data for encrypting an auth method's OIDC client secret. */
export const clientSecretPurpose = (method: string): string => `OIDC client secret of ${method}`;

/** Returns the associated data for encrypting a secret or certificate key of the ingress. */
export const ingressPurpose = (name: string): string => `ingress ${name}`;

/** Returns the associated data for encrypting a notification target's URL and signing secret. */
export const notifyTargetPurpose = (name: string): string => `notification target ${name}`;

/** Returns the associated data for encrypting a Git source's credentials and ACL token. */
export const gitSourcePurpose = (name: string): string => `Git source ${name}`;

/** The associated data for encrypting the environment of a queued release. */
export const releaseDraftPurpose = 'release draft';

/** The associated data for encrypting the region's replication token. */
export const replicationTokenPurpose = 'replication token';

/** The associated data for encrypting the backup target's credentials and the recovery key. */
export const backupTargetPurpose = 'backup target';

/** Every stored field that is encrypted with a root key. */
const sealedFields: readonly SealedField[] = [
  field<'variables'>({
    table: 'variables',
    read: (row) => row.Sealed,
    purpose: variablePurpose,
    replace: (row, Sealed) => ({ ...row, Sealed }),
  }),
  field<'releaseDrafts'>({
    table: 'releaseDrafts',
    read: (row) => row.Sealed,
    purpose: () => releaseDraftPurpose,
    replace: (row, Sealed) => ({ ...row, Sealed }),
  }),
  field<'pkiAuthorities'>({
    table: 'pkiAuthorities',
    read: (row: CaRow) => row.SealedKey,
    purpose: (row) => caKeyPurpose(row.ID),
    replace: (row, SealedKey) => ({ ...row, SealedKey }),
  }),
  field<'meshAuthority'>({
    table: 'meshAuthority',
    read: (row) => row.SealedKey,
    purpose: (row) => caKeyPurpose(`mesh ${row.Trust.ActiveRootID}`),
    replace: (row, SealedKey) => ({ ...row, SealedKey }),
  }),
  field<'ingressSecrets'>({
    table: 'ingressSecrets',
    read: (row) => row.Sealed,
    purpose: ({ Name }) => ingressPurpose(Name),
    replace: (row, Sealed) => ({ ...row, Sealed }),
  }),
  field<'ingressCertificates'>({
    table: 'ingressCertificates',
    read: (row) => row.SealedKey,
    purpose: ({ ID }) => ingressPurpose(`certificate ${ID}`),
    replace: (row, SealedKey) => ({ ...row, SealedKey }),
  }),
  field<'gitSources'>({
    table: 'gitSources',
    read: (row) => row.Sealed,
    purpose: ({ Name }) => gitSourcePurpose(Name),
    replace: (row, Sealed) => ({ ...row, Sealed }),
  }),
  field<'backupSettings'>({
    table: 'backupSettings',
    read: (row) => row.Sealed,
    purpose: () => backupTargetPurpose,
    replace: (row, Sealed) => ({ ...row, Sealed }),
  }),
  field<'notifyTargets'>({
    table: 'notifyTargets',
    read: (row) => row.Sealed,
    purpose: ({ Name }) => notifyTargetPurpose(Name),
    replace: (row, Sealed) => ({ ...row, Sealed }),
  }),
  field<'replicationSources'>({
    table: 'replicationSources',
    read: (row) => row.Sealed,
    purpose: () => replicationTokenPurpose,
    replace: (row, Sealed) => ({ ...row, Sealed }),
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

/** Whether any secret in the cluster state is encrypted with this root key of the keyring. */
export function isKeyInUse(state: StateReader, id: string): boolean {
  return sealedFields.some(({ table, read }) => {
    for (const row of state.list(table)) if (rootKeyIdOf(read(row)) === id) return true;
    return false;
  });
}

/** Whether the cluster state contains any encrypted secret, such as a variable or a CA private key. */
export function hasSealedFields(state: StateReader): boolean {
  return sealedFields.some(({ table, read }) => {
    for (const row of state.list(table)) if (read(row) !== '') return true;
    return false;
  });
}

/** Whether any secret in the cluster state was encrypted by a Serai version that predates the keyring's root keys. */
export function hasLegacySealedFields(state: StateReader): boolean {
  return sealedFields.some(({ table, read }) => {
    for (const row of state.list(table)) {
      if (read(row) !== '' && rootKeyIdOf(read(row)) === undefined) return true;
    }
    return false;
  });
}

/** A field's old and new ciphertext. */
interface Move {
  readonly field: SealedField;
  readonly key: string;
  readonly from: string;
  readonly to: string;
}

/**
 * Re-encrypts up to `limit` secrets in the cluster state that don't use the keyring's active root key, and returns the
 * changes to apply.
 */
export function resealFields(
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

/**
 * Stores the state fields that were re-encrypted with the active root key, without changing row indexes. Skips fields
 * that were modified in the meantime.
 */
export function applyResealed(tx: Tx, moves: readonly Move[]): void {
  for (const { field: each, key, from, to } of moves) {
    const row = tx.get(each.table, key);
    if (row && each.read(row) === from) tx.put(each.table, each.replace(row, to));
  }
}
