// SPDX-License-Identifier: MPL-2.0
// The backup target of a cluster: storing it, opening it, and making sure that it is still this cluster's.

import {
  type BackupSettings,
  type BackupSetup,
  BackupTargetSpec,
  decode,
  second,
  str,
  struct,
} from '@serai/api';
import {
  checkTarget,
  chooseStateSnapshot,
  defaultRetention,
  hasResticFault,
  lineageOf,
  parseRecoveryKey,
  recoveryKeyId,
  repositoryAt,
  type Snapshot,
} from '#backup';
import { AppError, Secret } from '#base';
import type { Sealer } from '#secrets';
import {
  type BackupSettingsRow,
  type BackupSourceRow,
  backupSettings,
  openOperations,
  stateSourceId,
  type Tx,
  updateBackupSource,
} from '#state';
import { backupTargetPurpose } from '../keyring/sealed-fields.ts';
import type { BackupContext, BackupTools } from './context.ts';

/** A backup target with its credentials, and the recovery key. */
export interface TargetSecrets {
  readonly target: BackupTargetSpec;
  readonly key: Secret;
}

/** The cluster's backup target, ready for use. */
export interface OpenTarget extends TargetSecrets, BackupTools {
  readonly settings: BackupSettingsRow;
}

const defaultInterval = 3_600 * second;
/** Maximum number of backups that each of `-keep-last`, `-keep-daily` and `-keep-weekly` may keep. More is rejected. */
const maxKeptBackups = 200;
/** Number of repositories whose snapshots a setup lists at the same time. */
const listedAtOnce = 4;

const Stored = struct('BackupSecrets', { Target: BackupTargetSpec, RecoveryKey: str });

/** Encrypts a target's secrets for the state. */
export const sealTarget = (sealer: Sealer, { target, key }: TargetSecrets): string =>
  sealer.seal(JSON.stringify({ Target: target, RecoveryKey: key.reveal() }), backupTargetPurpose);

function unsealTarget(sealer: Sealer, { Sealed }: BackupSettingsRow): TargetSecrets {
  const { Target, RecoveryKey } = decode(Stored, JSON.parse(sealer.open(Sealed, backupTargetPurpose)));
  return { target: Target, key: new Secret(RecoveryKey) };
}

/** Returns the backup settings without what only the servers need. */
export function publicSettings(row: BackupSettingsRow): BackupSettings {
  const { URL, KeyID, Interval, KeepLast, KeepDaily, KeepWeekly, NextRun } = row;
  return { URL, KeyID, Interval, KeepLast, KeepDaily, KeepWeekly, NextRun };
}

function toolsOf({ backupTools }: BackupContext): BackupTools {
  if (backupTools) return backupTools;
  throw new AppError('unsupported', 'this server has no data directory, so it cannot use a backup target');
}

/** Returns the cluster's backup target. @throws AppError `invalid` if it has none */
export function openTarget(context: BackupContext): OpenTarget {
  const settings = backupSettings(context.store.snapshot());
  if (!settings)
    throw new AppError('invalid', 'the cluster has no backup target: add one with "serai backup setup"');
  return { ...toolsOf(context), ...unsealTarget(context.keyring, settings), settings };
}

/** Whether the cluster is a trial restore, which never writes to its target. */
export const isTrial = (settings: BackupSettingsRow | undefined): boolean => settings?.Epoch === 0;

/** Throws if the cluster is a trial restore. @throws AppError `conflict` */
export function requireNoTrial(settings: BackupSettingsRow | undefined): void {
  if (isTrial(settings))
    throw new AppError(
      'conflict',
      'this cluster is a trial restore, so it makes no backups. Only if it is to replace the original cluster, run "serai backup setup -take-over" with the target: the original can then no longer back up to it',
    );
}

/** Returns the backup of the state that `serai restore` would take, if another cluster has made it. */
function foreignBackup(snapshots: readonly Snapshot[], writer: string | undefined): Snapshot | undefined {
  const newest = snapshots.length > 0 ? chooseStateSnapshot(snapshots, '') : undefined;
  return newest && lineageOf(newest).Writer !== writer ? newest : undefined;
}

/** Checks that the target is reachable, and that no cluster restored from it has taken over. @throws AppError */
export async function requireOwnTarget(open: OpenTarget, signal: AbortSignal): Promise<void> {
  const { settings } = open;
  requireNoTrial(settings);
  const snapshots = await open.restic.snapshots(repositoryAt(open, stateSourceId), signal);
  const foreign = foreignBackup(snapshots, settings.Writer);
  if (!foreign || settings.Epoch > lineageOf(foreign).Epoch) return;
  throw new AppError(
    'conflict',
    'another cluster has taken over the backup target. If this is the cluster in use, stop the other one, and run "serai backup setup -take-over" with the target',
  );
}

/** Applies a change of the backup settings. A target is tried first, and initialized if it is empty. */
export async function setUpBackups(
  context: BackupContext,
  setup: BackupSetup,
  signal: AbortSignal,
): Promise<{ readonly Settings: BackupSettings; readonly Index: number }> {
  const { store, writes, keyring, clock, random } = context;
  const before = backupSettings(store.snapshot());
  const policy = policyOf(setup, before);
  const secrets = secretsOf(setup, before && unsealTarget(keyring, before));
  const isGiven = setup.Target.URL !== '' || setup.RecoveryKey !== '';
  const { TakeOver: takesOver } = setup;
  if (takesOver && !isGiven) throw new AppError('invalid', '-take-over needs the target');
  if (isGiven && !takesOver) requireNoTrial(before);
  const isSame = before?.URL === secrets.target.URL && before.KeyID === recoveryKeyId(secrets.key);
  const claim = { before, isSame, takesOver, signal };
  const epoch = isGiven ? await claimTarget(toolsOf(context), secrets, claim).catch(rejectTarget) : undefined;
  const held = isGiven && before ? await listHeld(context, secrets, signal) : undefined;
  const nextMs = clock.nowMs() + policy.Interval / 1e6;
  const settings = {
    ...policy,
    URL: secrets.target.URL,
    KeyID: recoveryKeyId(secrets.key),
    NextRun: before?.Interval === policy.Interval ? before.NextRun : new Date(nextMs).toISOString(),
    ID: before?.ID ?? random.uuid(),
    Epoch: epoch ?? before?.Epoch ?? 1,
    Writer: before?.Writer ?? random.uuid(),
    Sealed: sealTarget(keyring, secrets),
  };
  const { index } = await writes.write('set up backups', (tx) => {
    const now = backupSettings(tx);
    if (now?.KeyID !== before?.KeyID || now?.URL !== before?.URL || now?.Epoch !== before?.Epoch)
      throw new AppError('conflict', 'the backup target was changed at the same time: try again');
    if (held) keepHeldRecords(tx, held, isSame);
    tx.put('backupSettings', { ...settings, RoundMs: now?.RoundMs ?? 0, ModifyIndex: tx.index });
  });
  return { Settings: publicSettings({ ...settings, ModifyIndex: index }), Index: index };
}

/** A target that restic can't use is a mistake in the request, not a failure of the server. */
function rejectTarget(error: unknown): never {
  const isOfRestic = error instanceof AppError && error.context['restic'] !== undefined;
  throw isOfRestic ? new AppError('invalid', error.message, { cause: error }) : error;
}

/** What a target holds of the recorded repositories. */
interface Held {
  /** The index of the state whose records were looked up. */
  readonly index: number;
  /** The IDs of the snapshots by repository. One that the target lacks has no entry. */
  readonly snapshots: ReadonlyMap<string, readonly string[]>;
}

/** The target may be new, a copy of the present one, or one that was used earlier. Only its contents tell. */
async function listHeld(context: BackupContext, secrets: TargetSecrets, signal: AbortSignal): Promise<Held> {
  const { restic } = toolsOf(context);
  const state = context.store.snapshot();
  const paths = [...state.list('backupSources')].map(({ Repository }) => Repository).filter(Boolean);
  const snapshots = new Map<string, readonly string[]>();
  const list = async (path: string): Promise<void> => {
    try {
      const ids = (await restic.snapshots(repositoryAt(secrets, path), signal)).map(({ id }) => id);
      snapshots.set(path, ids);
    } catch (error) {
      if (!hasResticFault(error, 'no-repository') && !hasResticFault(error, 'wrong-key')) throw error;
    }
  };
  for (let at = 0; at < paths.length; at += listedAtOnce)
    await Promise.all(paths.slice(at, at + listedAtOnce).map(list));
  return { index: state.index, snapshots };
}

/** Drops the records of the repositories and backups that the target lacks. The next backup creates what is missing. */
function keepHeldRecords(tx: Tx, { index, snapshots }: Held, isSame: boolean): void {
  const isOutdated = ({ Repository, Backups, ModifyIndex }: BackupSourceRow): boolean => {
    // What was recorded in the meantime went to the present target.
    if (Repository === '' || (isSame && ModifyIndex > index)) return false;
    const ids = snapshots.get(Repository);
    return !isSame || !ids || Backups.some(({ ID }) => !ids.includes(ID));
  };
  const rows = [...tx.list('backupSources')].filter(isOutdated);
  if (
    (!isSame || rows.length > 0) &&
    openOperations(tx).some(({ Kind }) => Kind.startsWith('backup') || Kind === 'volume-restore')
  )
    throw new AppError(
      'conflict',
      'a backup or restore is using the current target: wait until it has ended, or cancel it: see "serai operation list"',
    );
  for (const row of rows) {
    const ids = snapshots.get(row.Repository);
    updateBackupSource(tx, row, () => ({
      Repository: ids || row.Kind === 'state' ? row.Repository : '',
      Backups: row.Backups.filter(({ ID }) => ids?.includes(ID)),
      Expired: row.Expired.filter((id) => ids?.includes(id)),
      RepositoryError: '',
      VerifiedMs: 0,
    }));
  }
}

function policyOf(
  setup: BackupSetup,
  before: BackupSettings | undefined,
): Pick<BackupSettings, 'Interval' | 'KeepLast' | 'KeepDaily' | 'KeepWeekly'> {
  const base = before ?? { ...defaultRetention, Interval: defaultInterval };
  const Interval = setup.Interval ?? base.Interval;
  const KeepLast = setup.KeepLast ?? base.KeepLast;
  const KeepDaily = setup.KeepDaily ?? base.KeepDaily;
  const KeepWeekly = setup.KeepWeekly ?? base.KeepWeekly;
  if (Interval !== 0 && (Interval < 60 * second || Interval > 744 * defaultInterval))
    throw new AppError('invalid', 'the backup interval must be between 1m and 744h, or 0 for no schedule');
  if (KeepLast < 1 || [KeepLast, KeepDaily, KeepWeekly].some((count) => count < 0 || count > maxKeptBackups))
    throw new AppError(
      'invalid',
      `-keep-last must be between 1 and ${maxKeptBackups}, and -keep-daily and -keep-weekly between 0 and ${maxKeptBackups}`,
    );
  return { Interval, KeepLast, KeepDaily, KeepWeekly };
}

function secretsOf({ Target, RecoveryKey }: BackupSetup, stored: TargetSecrets | undefined): TargetSecrets {
  if (Target.URL === '' && Object.values(Target).some((value) => value !== ''))
    throw new AppError('invalid', 'new credentials need the target too');
  const target = Target.URL === '' ? stored?.target : checkTarget(Target);
  const key = RecoveryKey === '' ? stored?.key : parseRecoveryKey(RecoveryKey);
  if (!target || !key) throw new AppError('invalid', 'the first setup needs a target and a recovery key');
  return { target, key };
}

/** The circumstances in which a target is claimed. */
interface Claim {
  readonly before: BackupSettingsRow | undefined;
  /** Whether the target and the key are the present ones. */
  readonly isSame: boolean;
  readonly takesOver: boolean;
  readonly signal: AbortSignal;
}

/** Opens or creates the state's repository, and returns the epoch with which this cluster may write to it. */
async function claimTarget(
  { restic }: BackupTools,
  secrets: TargetSecrets,
  { before, isSame, takesOver, signal }: Claim,
): Promise<number> {
  const repository = repositoryAt(secrets, stateSourceId);
  const taken = new AppError(
    'conflict',
    'the target holds the backups of another cluster or recovery key. To restore them, run "serai restore" on an empty machine. Otherwise choose another path in the target',
  );
  const snapshots = await restic.snapshots(repository, signal).catch(async (error: unknown) => {
    if (!hasResticFault(error, 'no-repository')) throw hasResticFault(error, 'wrong-key') ? taken : error;
    await restic.init(repository, signal);
    return [];
  });
  if (snapshots.some((snapshot) => lineageOf(snapshot).ID !== before?.ID)) throw taken;
  const own = before?.Epoch ?? 0;
  const foreign = foreignBackup(snapshots, before?.Writer);
  if (!foreign) return Math.max(1, own);
  const { Epoch: theirs } = lineageOf(foreign);
  // "serai restore" has claimed this target already.
  if (takesOver || (isSame && own > theirs)) return Math.max(own, theirs + 1);
  throw new AppError(
    'conflict',
    `another cluster with the same origin backed up to this target at ${new Date(foreign.timeMs).toISOString()}. Choose another path, or add -take-over: the other cluster can then no longer back up to it, and "serai restore" restores this one`,
  );
}
