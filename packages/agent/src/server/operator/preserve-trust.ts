// SPDX-License-Identifier: MPL-2.0
// Keeps a snapshot restore from undoing revocations and key rotations, which usually follow a leak.

import { isDeepStrictEqual } from 'node:util';
import { zeroTime } from '@serai/api';
import { isBeingDeleted, volumeState, withOverdueDeletion } from '#model';
import { rootKeyIdOf } from '#secrets';
import {
  activeCa,
  activeRootKey,
  allUsersExposure,
  backupSettings,
  clusterMetadata,
  deletionOf,
  forgetDeletion,
  isExposureComplete,
  listCas,
  markExposureGap,
  markVolumeDeletion,
  meshAuthorityKey,
  recordAllocExposure,
  recordExposure,
  recordTokenExposure,
  reserveAclBootstrap,
  rootKeys,
  type StateReader,
  type Tx,
  trustedRoots,
  unmarkVolumeDeletion,
  wasDeleted,
  withSecretsOf,
} from '#state';
import { dropIngressKeys } from '../ingress/certificates.ts';

/**
 * Copies the running cluster's CA rotations, revocations, deleted tokens and keyring rotations into the state that is about
 * to be restored from a snapshot. A snapshot of another cluster gets none of them. The snapshot can be newer than the
 * running state, so neither side always wins.
 */
export function preserveTrust(restored: Tx, current: StateReader): void {
  const clusterId = (state: StateReader): string | undefined => clusterMetadata(state)?.ClusterID;
  // Nobody expects a snapshot's operations to go on, at the time of its restore.
  for (const { ID } of [...restored.list('operations')]) restored.delete('operations', ID);
  for (const { OperationID } of [...restored.list('releaseDrafts')])
    restored.delete('releaseDrafts', OperationID);
  for (const volume of [...restored.list('hostVolumes')]) {
    const now = current.hostVolume(volume.ID);
    if (now && isBeingDeleted(now)) markVolumeDeletion(restored, withOverdueDeletion(now));
    else if (isBeingDeleted(volume)) unmarkVolumeDeletion(restored, volume);
  }
  preserveMachineTokens(restored, current);
  markExposureGap(restored);
  if (clusterId(current) === undefined || clusterId(current) !== clusterId(restored)) return;
  if (hasRotatedCa(restored, current)) {
    for (const { ID } of listCas(restored)) restored.delete('pkiAuthorities', ID);
    for (const row of listCas(current)) restored.put('pkiAuthorities', row);
  }
  for (const row of current.list('operations')) restored.put('operations', { ...row, IsRewound: true });
  preserveMeshCa(restored, current);
  preserveThefts(restored, current);
  preserveCertificates(restored, current);
  preserveExposure(restored, current);
  preserveJoinTokens(restored, current);
  preserveGitSecrets(restored, current);
  preserveTokenRotations(restored, current);
  preserveDeletedTokens(restored, current);
  preserveBackups(restored, current);
  preserveRootKeys(restored, current);
}

/** Keeps the running servers' own ACL tokens instead of a snapshot's, since a restore doesn't change the secrets they hold. */
function preserveMachineTokens(restored: Tx, current: StateReader): void {
  for (const { AccessorID, ServerID } of [...restored.list('aclTokens')])
    if (ServerID) restored.delete('aclTokens', AccessorID);
  for (const token of current.list('aclTokens').filter(({ ServerID }) => ServerID)) {
    restored.put('aclTokens', token);
    reserveAclBootstrap(restored);
  }
}

/** A snapshot changes neither the backup target nor the nodes' disks, so the records of what these hold stay current. */
function preserveBackups(restored: Tx, current: StateReader): void {
  const isNewer = (row: { readonly ModifyIndex: number }, old?: { readonly ModifyIndex: number }): boolean =>
    row.ModifyIndex > (old?.ModifyIndex ?? 0);
  const settings = backupSettings(current);
  // A trial, a predecessor and a successor share the cluster's ID, but not its indexes or its right to the target.
  const old = backupSettings(restored);
  if (settings && (settings.Writer !== old?.Writer || isNewer(settings, old)))
    restored.put('backupSettings', settings);
  for (const row of current.list('backupSources')) {
    if (!isNewer(row, restored.get('backupSources', row.ID))) continue;
    restored.put('backupSources', row);
    const volume = current.hostVolume(row.ID);
    if (!volume || row.Generation === 0 || !restored.hostVolume(row.ID)) continue;
    if (!isBeingDeleted(volume)) restored.put('hostVolumes', volume);
  }
  for (const row of [...restored.list('backupSources')]) {
    const { heldBy } = volumeState(row);
    const live = current.get('backupSources', row.ID);
    const isStillHeld = live && volumeState(live).heldBy === heldBy;
    if (heldBy !== '' && !isStillHeld) restored.put('backupSources', { ...row, HeldBy: '' });
  }
}

/** Whether the running cluster has removed or replaced a root or signing CA that the snapshot still uses. */
function hasRotatedCa(restored: StateReader, current: StateReader): boolean {
  const signing = activeCa(restored, 'signing');
  const currentRoot = activeCa(current, 'root');
  if (!signing || !currentRoot) return false;
  return [signing, ...trustedRoots(restored)].some(({ ID, Kind, Created }) => {
    const known = current.get('pkiAuthorities', ID);
    if (known) return known.State === 'retired';
    // Only the latest retired CAs stay on record.
    return Kind === 'root' && Date.parse(Created) < Date.parse(currentRoot.Created);
  });
}

function preserveMeshCa(restored: Tx, current: StateReader): void {
  const rotatedAt = (state: StateReader): number =>
    state.get('meshAuthority', meshAuthorityKey)?.Trust.Roots?.at(-1)?.CreateIndex ?? 0;
  const row = current.get('meshAuthority', meshAuthorityKey);
  if (row && rotatedAt(current) > rotatedAt(restored)) restored.put('meshAuthority', row);
}

/** Merges the records of certificates and their holders. A revocation on either side wins, then the later record. */
function preserveCertificates(restored: Tx, current: StateReader): void {
  type Row = { readonly Revoked: string; readonly ModifyIndex: number };
  const replaces = (row: Row, old: Row | undefined): boolean =>
    !old || (old.Revoked === zeroTime && (row.Revoked !== zeroTime || row.ModifyIndex > old.ModifyIndex));
  for (const row of current.list('pkiCertificates'))
    if (replaces(row, restored.get('pkiCertificates', row.Serial))) restored.put('pkiCertificates', row);
  for (const row of current.list('pkiHolders'))
    if (replaces(row, restored.get('pkiHolders', row.ID))) restored.put('pkiHolders', row);
}

/** Keeps the progress of lockouts, and drops the ingress keys that one has replaced since the snapshot. */
function preserveThefts(restored: Tx, current: StateReader): void {
  for (const row of current.list('pkiHolders')) {
    const old = restored.get('pkiHolders', row.ID)?.Theft;
    if (!row.Theft || (old && old.Steps.length <= row.Theft.Steps.length)) continue;
    restored.put('pkiHolders', row);
    if (row.Theft.Done?.includes('ingress') && !old?.Done?.includes('ingress')) dropIngressKeys(restored);
  }
}

/** Remembers what the allocations and tokens that the snapshot lacks gave access to. */
function preserveExposure(restored: Tx, current: StateReader): void {
  const isAhead = [...restored.list('exposures')].every(({ ID }) => current.get('exposures', ID));
  for (const { ID, Held, IsComplete } of current.list('exposures')) {
    if (ID === allUsersExposure && !(isAhead && isExposureComplete(current, ID))) continue;
    recordExposure(restored, ID, Held);
    if (!IsComplete) recordExposure(restored, ID, undefined);
  }
  recordAllocExposure(restored, [...current.list('allocs').filter(({ ID }) => !restored.alloc(ID))]);
  for (const token of current.list('aclTokens'))
    if (token.ModifyIndex !== restored.get('aclTokens', token.AccessorID)?.ModifyIndex)
      recordTokenExposure(restored, token, current);
}

/** Keeps the credentials of each Git source whose token was rotated since the snapshot, because they include its secret. */
function preserveGitSecrets(restored: Tx, current: StateReader): void {
  for (const row of current.list('gitSources')) {
    const rotatedAt = (state: StateReader): string =>
      state.get('aclTokens', row.AccessorID)?.RotateTime ?? '';
    const old = restored.get('gitSources', row.Name);
    if (old?.AccessorID !== row.AccessorID || rotatedAt(current) <= rotatedAt(restored)) continue;
    // Credentials are never sent to another repository than the one that they were given for.
    restored.put('gitSources', old.URL === row.URL ? { ...old, Sealed: row.Sealed } : row);
  }
}

/** Keeps the secrets that the tokens' owners have now. */
function preserveTokenRotations(restored: Tx, current: StateReader): void {
  for (const { SealedSecret: _, ...token } of current.list('aclTokens')) {
    const old = restored.get('aclTokens', token.AccessorID);
    if (!old || (old.RotateTime ?? '') > (token.RotateTime ?? '')) continue;
    if (token.OtherSecrets || token.FormerCreatorSecret)
      restored.put('aclTokens', {
        ...(old.SecretHash === token.SecretHash && old),
        ...withSecretsOf(token, old),
      });
  }
}

/** Keeps deleted tokens deleted. If one was a management token, the current ones stay, since one may have replaced it. */
function preserveDeletedTokens(restored: Tx, current: StateReader): void {
  for (const row of current.list('deletions'))
    if (row.CreateIndex > (deletionOf(restored, row.Kind, row.Name)?.CreateIndex ?? 0)) {
      forgetDeletion(restored, row.Kind, row.Name);
      restored.put('deletions', row);
    }
  const isDeleted = (table: 'aclTokens' | 'catalogTokens', hash: string): boolean =>
    wasDeleted(current, 'secret', hash) && current.byIndex(table, 'secret', hash).length === 0;
  for (const { AccessorID, SecretHash } of [...restored.list('catalogTokens')])
    if (isDeleted('catalogTokens', SecretHash)) restored.delete('catalogTokens', AccessorID);
  const deleted = [...restored.list('aclTokens')].filter(
    ({ AccessorID, SecretHash }) =>
      isDeleted('aclTokens', SecretHash) ||
      (wasDeleted(current, 'secret', AccessorID) && !current.get('aclTokens', AccessorID)),
  );
  for (const { AccessorID } of deleted) restored.delete('aclTokens', AccessorID);
  if (!deleted.some(({ Type }) => Type === 'management')) return;
  for (const { SealedSecret: _, ...token } of current.list('aclTokens'))
    if (token.Type === 'management' && !restored.get('aclTokens', token.AccessorID))
      restored.put('aclTokens', token);
}

/** Keeps join tokens and invitations that were deleted or used from becoming valid again. */
function preserveJoinTokens(restored: Tx, current: StateReader): void {
  for (const old of [...restored.list('joinTokens')]) {
    const row = current.get('joinTokens', old.ID);
    if (!row) restored.delete('joinTokens', old.ID);
    else if (row.UsesLeft < old.UsesLeft) restored.put('joinTokens', row);
  }
}

/**
 * Keeps the newer active key of the keyring, and the keys that encrypt the preserved secrets. A key that was removed
 * since the snapshot must return to decrypt its data. It is marked for re-encryption, after which it is collected.
 */
function preserveRootKeys(restored: Tx, current: StateReader): void {
  const active = activeRootKey(current);
  if (!active) return;
  const retired = { State: 'rekeying', RetiredTime: active.CreateTime } as const;
  if (active.CreateTime > (activeRootKey(restored)?.CreateTime ?? 0)) {
    for (const old of rootKeys(restored))
      if (!current.get('rootKeys', old.KeyID)) restored.put('rootKeys', { ...old, ...retired });
    for (const row of rootKeys(current))
      if (!isDeepStrictEqual(row, restored.get('rootKeys', row.KeyID))) restored.put('rootKeys', row);
  }
  const ofCas = [...listCas(restored), ...restored.list('meshAuthority')].map(({ SealedKey }) => SealedKey);
  const ofGitSources = restored.list('gitSources').map(({ Sealed }) => Sealed);
  for (const sealed of [...ofCas, ...ofGitSources, backupSettings(restored)?.Sealed ?? '']) {
    const row = current.get('rootKeys', rootKeyIdOf(sealed) ?? '');
    if (row && !restored.get('rootKeys', row.KeyID)) restored.put('rootKeys', { ...row, ...retired });
  }
}
