// SPDX-License-Identifier: MPL-2.0
// Changes the backup settings: tries and claims a target, and keeps the records of what it holds.

import { type BackupSettings, type BackupSetup, second } from '@serai/api';
import {
  checkNodeTarget,
  checkTarget,
  defaultRetention,
  hasResticFault,
  lineageOf,
  parseRecoveryKey,
  recoveryKeyId,
  repositoryAt,
} from '#backup';
import { AppError } from '#base';
import {
  type BackupSettingsRow,
  type BackupSourceRow,
  backupSettings,
  isTrialCluster,
  openOperations,
  stateSourceId,
  type Tx,
  updateBackupSource,
} from '#state';
import type { BackupContext, BackupTools } from './context.ts';
import {
  foreignBackup,
  publicSettings,
  rehearsalIntervalOf,
  requireNoTrial,
  sealTarget,
  type TargetSecrets,
  toolsOf,
  unsealTarget,
} from './target.ts';

const defaultInterval = 3_600 * second;
/** Maximum number of backups that each of `-keep-last`, `-keep-daily` and `-keep-weekly` may keep. More is rejected. */
const maxKeptBackups = 200;
/** Number of repositories whose snapshots a setup lists at the same time. */
const listedAtOnce = 4;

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
  if (isGiven && !takesOver) requireNoTrial(store.snapshot());

  const isSame = before?.URL === secrets.target.URL && before.KeyID === recoveryKeyId(secrets.key);
  const claim = { before, isSame, takesOver, signal };
  const epoch = isGiven ? await claimTarget(toolsOf(context), secrets, claim).catch(rejectTarget) : undefined;
  const contents = isGiven && before ? await listTargetContents(context, secrets, signal) : undefined;
  if (setup.NodeTarget) await tryNodeTarget(context, secrets, { takesOver, signal });

  const nextMs = clock.nowMs() + policy.Interval / 1e6;
  const settings = {
    ...policy,
    URL: secrets.target.URL,
    NodeURL: secrets.nodeTarget?.URL ?? '',
    KeyID: recoveryKeyId(secrets.key),
    NextRun: before?.Interval === policy.Interval ? before.NextRun : new Date(nextMs).toISOString(),
    ID: before?.ID ?? random.uuid(),
    Epoch: epoch ?? before?.Epoch ?? 1,
    Writer: before?.Writer ?? random.uuid(),
    Sealed: sealTarget(keyring, secrets),
    SkipsRehearsals: (setup.RehearsalInterval ?? (before && rehearsalIntervalOf(before))) === 0,
  };
  const KeyMs = before?.KeyID === settings.KeyID ? before.KeyMs : clock.nowMs();

  const { index } = await writes.write('set up backups', (tx) => {
    const now = backupSettings(tx);
    if (now?.KeyID !== before?.KeyID || now?.URL !== before?.URL || now?.Epoch !== before?.Epoch)
      throw new AppError('conflict', 'the backup target was changed at the same time: try again');
    if (contents) dropMissingRecords(tx, contents, isSame);
    if (setup.RehearsalInterval === 0)
      for (const row of [...tx.list('backupSources')].filter(
        (each) => each.RehearsalError || each.RehearsalObstacle,
      ))
        updateBackupSource(tx, row, { RehearsalError: '', RehearsalObstacle: '' });

    const SupersededMs = isGiven ? 0 : (now?.SupersededMs ?? 0);
    tx.put('backupSettings', {
      ...settings,
      ...(KeyMs && { KeyMs }),
      SupersededMs,
      IsMuted: now?.IsMuted === true,
      RoundMs: now?.RoundMs ?? 0,
      ModifyIndex: tx.index,
    });
  });
  return { Settings: publicSettings({ ...settings, ModifyIndex: index }), Index: index };
}

/** Rethrows an error of restic as `invalid`: an unusable target is a mistake in the request. */
function rejectTarget(error: unknown): never {
  const isOfRestic = error instanceof AppError && error.context['restic'] !== undefined;
  throw isOfRestic ? new AppError('invalid', error.message, { cause: error }) : error;
}

/** What a target holds of the recorded repositories. */
interface TargetContents {
  /** The index of the state whose records were looked up. */
  readonly index: number;
  /** The IDs of the snapshots by repository. One that the target lacks has no entry. */
  readonly snapshots: ReadonlyMap<string, readonly string[]>;
}

/** Lists the snapshots that a target has of each recorded repository. It may be new, a copy, or used before. */
async function listTargetContents(
  context: BackupContext,
  secrets: TargetSecrets,
  signal: AbortSignal,
): Promise<TargetContents> {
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
function dropMissingRecords(tx: Tx, { index, snapshots }: TargetContents, isSame: boolean): void {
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
    updateBackupSource(tx, row, {
      Repository: ids || row.Kind === 'state' ? row.Repository : '',
      Backups: row.Backups.filter(({ ID }) => ids?.includes(ID)),
      Expired: row.Expired.filter((id) => ids?.includes(id)),
      RepositoryError: '',
      IsDamaged: false,
      VerifiedMs: 0,
    });
  }
}

/** Returns the validated schedule and retention. What a setup omits stays as it is, or gets its default. */
function policyOf(
  setup: BackupSetup,
  before: BackupSettings | undefined,
): Pick<BackupSettings, 'Interval' | 'RehearsalInterval' | 'KeepLast' | 'KeepDaily' | 'KeepWeekly'> {
  const base = before ?? { ...defaultRetention, Interval: defaultInterval };
  const Interval = setup.Interval ?? base.Interval;
  const KeepLast = setup.KeepLast ?? base.KeepLast;
  const KeepDaily = setup.KeepDaily ?? base.KeepDaily;
  const KeepWeekly = setup.KeepWeekly ?? base.KeepWeekly;

  const isOutOfRange = (ns: number, min: number): boolean =>
    ns !== 0 && (ns < min || ns > 744 * defaultInterval);
  if (isOutOfRange(Interval, 60 * second))
    throw new AppError('invalid', 'the backup interval must be between 1m and 744h, or 0 for no schedule');
  if (KeepLast < 1 || [KeepLast, KeepDaily, KeepWeekly].some((count) => count < 0 || count > maxKeptBackups))
    throw new AppError(
      'invalid',
      `-keep-last must be between 1 and ${maxKeptBackups}, and -keep-daily and -keep-weekly between 0 and ${maxKeptBackups}`,
    );

  const RehearsalInterval = setup.RehearsalInterval ?? before?.RehearsalInterval ?? 0;
  if (isOutOfRange(RehearsalInterval, defaultInterval))
    throw new AppError('invalid', 'the interval of rehearsals must be between 1h and 744h, or 0 for none');
  return { Interval, RehearsalInterval, KeepLast, KeepDaily, KeepWeekly };
}

/** Returns the validated targets and recovery key. What a setup omits stays as it is stored. */
function secretsOf(
  { Target, NodeTarget, RecoveryKey }: BackupSetup,
  stored: TargetSecrets | undefined,
): TargetSecrets {
  if (Target.URL === '' && Object.values(Target).some((value) => value !== ''))
    throw new AppError('invalid', 'new credentials need the target too');
  const target = Target.URL === '' ? stored?.target : checkTarget(Target);
  const key = RecoveryKey === '' ? stored?.key : parseRecoveryKey(RecoveryKey);
  if (!target || !key) throw new AppError('invalid', 'the first setup needs a target and a recovery key');

  if (NodeTarget)
    return { target, key, nodeTarget: NodeTarget.URL === '' ? undefined : checkNodeTarget(NodeTarget) };
  if (stored?.nodeTarget && stored.target.URL !== target.URL)
    throw new AppError(
      'invalid',
      'nodes reach the present target through a REST server: name the one for the new target with -node-target, or pass -node-target=none to give them its credentials',
    );
  return { target, key, nodeTarget: stored?.nodeTarget };
}

/** Throws unless the nodes' REST server serves the target itself, where the servers prune and verify backups. */
async function tryNodeTarget(
  context: BackupContext,
  secrets: TargetSecrets,
  { takesOver, signal }: Pick<Claim, 'takesOver' | 'signal'>,
): Promise<void> {
  const { nodeTarget: target, key } = secrets;
  if (!target) return;
  const { restic } = toolsOf(context);
  const requireServed = (path: string): Promise<unknown> =>
    restic.snapshots(repositoryAt({ target, key }, path), signal).catch((cause: unknown) => {
      throw new AppError(
        'invalid',
        `${target.URL} does not serve the backups of the target: ${AppError.from(cause).message}`,
        { cause },
      );
    });
  await requireServed(stateSourceId);
  if (isTrialCluster(context.store.snapshot()) && !takesOver) return;

  // Only something new tells the target from a copy of it.
  const marker = `markers/${context.random.uuid()}`;
  await restic.init(repositoryAt(secrets, marker), signal).catch(rejectTarget);
  await requireServed(marker);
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
