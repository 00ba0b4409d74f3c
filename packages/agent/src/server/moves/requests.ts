// SPDX-License-Identifier: MPL-2.0
// Checks the requests to restore and move volumes.

import { backupPermissions, HostVolume, make } from '@serai/api';
import { AppError } from '#base';
import { backupBlockOf, defaultMaxPause, unqualifiedVolumeName, validateHostVolume } from '#model';
import { type BackupSourceRow, newBackupSource, type RecordedBackup, type StateReader } from '#state';
import { hostVolumeBytes, storageCheck } from '../admission/storage-quota.ts';
import type { AccessGuard } from '../authz/guard.ts';
import type { BackupContext } from '../backup/context.ts';
import { lacksRestoreCommand } from '../backup/deferred-dump.ts';
import { operationOn } from '../backup/operation.ts';
import { findSource, mayRead } from '../backup/overview.ts';
import { memberWithBackup } from '../volumes/replicas/replica-set.ts';
import {
  groupsUsing,
  isPerNode,
  labelOf,
  leavingVolumes,
  linkedSets,
  type Source,
  sourceOf,
  volumeSources,
} from '../volumes/sources.ts';
import { chooseDestination } from './destination.ts';

/** Finds a volume that the caller may see. Of a replicated one, it returns the member with the wanted backup. */
export function findRestorable(
  state: StateReader,
  guard: AccessGuard,
  { VolumeID, Backup }: { readonly VolumeID: string; readonly Backup: string },
): Source {
  return sourceOf(
    state,
    memberWithBackup(state, findSource(guard, volumeSources(state), VolumeID).row, Backup),
  );
}

/** Finds the volume with a backup, and requires the permissions to clone or download its data. */
export function findCopyable(
  state: StateReader,
  guard: AccessGuard,
  wanted: Parameters<typeof findRestorable>[2],
): Source {
  const source = findRestorable(state, guard, wanted);
  const { Kind, Name, Namespace } = source.row;
  requireReplaceable(guard, [source]);
  // A copy must not be a way around the policies for mounting the volume.
  if (Kind !== 'docker' && unqualifiedVolumeName(Name, Namespace) === Name)
    guard.demand({ on: 'host-volume', name: Name, capability: 'mount-readonly' });
  return source;
}

/** Requires an extra permission for directories that an operator has provided, which other namespaces may use. */
export function requireReplaceable(guard: AccessGuard, sources: readonly Source[]): void {
  for (const { row } of sources.filter(isOperatorsDirectory))
    guard.require(backupPermissions.replaceDirectory, row.Namespace);
}

/** Whether an operator has provided a volume's directory. */
export const isOperatorsDirectory = ({ row, volume }: Source): boolean =>
  row.Kind === 'static' || volume?.PluginID === '';

/** Throws if recreating a deleted host volume would exceed its quota, or a job has created another in its place. */
export function requireRecreatable(state: StateReader, { row }: Source, region: string): void {
  const { Namespace: namespace, Name, Spec } = row;
  if (!Spec) return;
  storageCheck(state, { namespace, region, kind: 'host_volumes' })(Math.max(1, hostVolumeBytes(Spec)));

  const isCreated = unqualifiedVolumeName(Name, namespace) !== Name;
  const successor = isCreated && state.hostVolumesOf(namespace).find((volume) => volume.Name === Name);
  if (successor)
    throw new AppError(
      'conflict',
      `a job has created ${labelOf(row)} again: stop that job, delete the new volume and its data with "serai volume delete -type=host -namespace=${namespace} ${successor.ID}", repeat this restore with the ID ${row.ID.slice(0, 8)}, and only then start the job`,
    );
}

/** Returns the full ID of the backup or kept copy that a restore names. */
export function findBackup({ row }: Source, wanted: string): string {
  if (wanted === 'empty') return wanted;
  const copies = wanted === '' ? [] : row.Copies.filter(({ Pending, InPlace }) => !Pending && !InPlace);
  const [found, other] = [...row.Backups, ...copies].filter(({ ID }) => ID.startsWith(wanted));
  if (!found || (other && wanted !== ''))
    throw new AppError(
      'not-found',
      wanted === ''
        ? `${labelOf(row)} has no backup`
        : `${JSON.stringify(wanted)} does not identify a backup or kept copy of ${labelOf(row)}: see "serai backup list ${row.ID.slice(0, 8)}"`,
    );
  return found.ID;
}

/** Resolves the backup to restore. @throws AppError for an unused replica, or a dump that the job can't load */
export function chooseBackup(state: StateReader, source: Source, wanted: string): string {
  const { row } = source;
  const id = findBackup(source, wanted);
  const surplus = groupsUsing(state, row).find(
    ({ job, group, index }) => job.ID === row.ReplicaOf?.JobID && index >= Math.max(1, group.Count),
  );
  if (surplus && id !== 'empty')
    throw new AppError(
      'invalid',
      `the other members would wait for ${labelOf(row)}, which no instance uses: first scale group ${surplus.group.Name} to ${surplus.index + 1}`,
    );

  const backup = row.Backups.find(({ ID }) => ID === id);
  if (backup?.Mode === 'dump' && lacksRestoreCommand(state, row, backup))
    throw new AppError(
      'invalid',
      `backup ${id} is a dump, which the volume's job cannot load: first give its task the backup recipe or restore_command again`,
    );
  if (backup?.Mode === 'dump') requireProvenLoad(state, row, backup);
  return id;
}

/**
 * Rejects restoring an older dump if the database's image or settings have changed since its last test restore, and the
 * newest backup is of its files. The dump would load into a database that today's settings set up, perhaps without a
 * password. A job that asks for dumps has accepted that. @throws AppError `conflict`
 */
function requireProvenLoad(state: StateReader, row: BackupSourceRow, dump: RecordedBackup): void {
  if (!row.IsProofOutdated || row.Backups[0]?.Mode === 'dump') return;
  const uses = groupsUsing(state, row).flatMap((each) => each.uses);
  if (uses.some((use) => backupBlockOf(use)?.Mode === 'dump')) return;
  throw new AppError(
    'conflict',
    `backup ${dump.ID} is a dump, and the database's image or settings have changed since its recipe passed a rehearsal, so it may come back with other logins or settings. Run "serai backup verify -rehearse ${row.ID.slice(0, 8)}" first, restore a backup of its files, or accept that by naming the recipe in the job`,
  );
}

/** Returns a volume and the others that its allocations use, which must move together. */
export function movedWith(source: Source, all: readonly Source[]): Source[] {
  const near = all.filter(
    (each) => each === source || (each.nodeId === source.nodeId && each.row.Kind !== 'static'),
  );
  return linkedSets(near).find((set) => set.includes(source)) ?? [source];
}

/** Throws unless a volume can be copied from its node, and may leave it. */
export function requireMovable(state: StateReader, source: Source): void {
  const label = labelOf(source.row);
  if (source.nodeId === '') throw new AppError('invalid', `${label} no longer exists, so it cannot be moved`);
  if (state.node(source.nodeId)?.Status !== 'ready')
    throw new AppError(
      'invalid',
      `${label} is not on a node that is ready, so it cannot be copied: use "serai volume restore"`,
    );
  if (isPerNode(source))
    throw new AppError(
      'invalid',
      `${label} stays on its node, because its job has one on each node that it runs on`,
    );
}

/** Returns the volumes that a drain takes along, of those that the caller sees. @throws AppError unless all can move */
export function drainedVolumes(context: BackupContext, guard: AccessGuard, nodeId: string): Source[] {
  const state = context.store.snapshot();
  const leaving = leavingVolumes(state, nodeId).filter(({ row }) => mayRead(guard, row.Namespace));
  for (const { row } of leaving) guard.require(backupPermissions.replaceVolume, row.Namespace);
  requireReplaceable(guard, leaving);
  for (const source of leaving) requireMovable(state, source);

  const refusals = linkedSets(leaving).flatMap((sources) => {
    try {
      chooseDestination(state, { sources, wanted: '', isMove: true, context });
      return [];
    } catch (error) {
      return [AppError.from(error).message];
    }
  });
  if (refusals.length > 0) throw new AppError('invalid', refusals.join('\n'));
  return leaving;
}

/** Returns the new volume that a backup is restored as. It is named like one that a job creates, and is not backed up. */
export function cloneOf(
  state: StateReader,
  { row }: Source,
  { ID, name }: { readonly ID: string; readonly name: string },
): Source {
  const { Namespace } = row;
  const short = unqualifiedVolumeName(name, Namespace);
  const Name = `${Namespace}/${short}`;
  const Parameters = row.Spec?.PluginID === 'mkdir' ? row.Spec.Parameters : null;
  const Spec = make(HostVolume, {
    ID,
    Namespace,
    Name,
    PluginID: 'mkdir',
    Parameters,
    RequestedCapacityMinBytes: row.Spec ? hostVolumeBytes(row.Spec) : 0,
  });

  const [error] = validateHostVolume({ ...Spec, Name: short }, { isCreate: true });
  if (error) throw new AppError('invalid', `invalid volume: ${error}`);
  const isTaken = volumeSources(state).some(
    ({ row: other, nodeId }) =>
      other.Namespace === Namespace &&
      unqualifiedVolumeName(other.Name, Namespace) === short &&
      (nodeId !== '' || operationOn(state, [other])),
  );
  if (isTaken)
    throw new AppError('conflict', `there is already a volume named ${short}: choose another name`);

  const Policy = { Mode: 'off', MaxPause: defaultMaxPause };
  return sourceOf(state, {
    ...newBackupSource({ ID, Kind: 'host', Namespace, Name, NodeID: '' }),
    Spec,
    Policy,
  });
}
