// SPDX-License-Identifier: MPL-2.0
// Gives a job's volumes the data in another job's backups, as from production to staging. Each is an ordinary restore.

import { type BackupOperation, backupPermissions, type JobSeed } from '@serai/api';
import { recipeCommands } from '#backup';
import { AppError, must } from '#base';
import { backupBlockOf, isUseOf, unqualifiedVolumeName, type VolumeUse, volumeUses } from '#model';
import { type RecordedBackup, type StateReader, type Tx, updateBackupSource } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { BackupContext } from '../backup/context.ts';
import { isLoaderRunning } from '../backup/deferred-dump.ts';
import { asBackupOperation } from '../backup/operation.ts';
import { shrinksOf } from '../backup/records.ts';
import type { Stamp } from '../core/stamp.ts';
import { labelOf, type Source, sourceOf, volumeSources } from '../volumes/sources.ts';
import { startRelocation } from './relocate.ts';
import { findCopyable, requireReplaceable } from './requests.ts';
import { seedLockPrefix } from './restore-outcome.ts';

/** A job's writing use of an existing volume. `place` is the same for the counterpart in a job from the same file. */
interface Mount {
  readonly place: string;
  readonly use: VolumeUse;
  readonly source: Source;
}

/** A volume to seed, and the one with its new data. */
interface SeedPair {
  readonly to: Mount;
  readonly from: Source;
}

function mountsOf(state: StateReader, namespace: string, id: string): Mount[] {
  const job = state.job(namespace, id);
  if (!job)
    throw new AppError('not-found', `namespace ${namespace} has no project or job ${JSON.stringify(id)}`);
  const existing = volumeSources(state).filter(
    ({ row, nodeId }) => row.Namespace === namespace && nodeId !== '',
  );

  const mounts: Mount[] = [];
  for (const group of job.TaskGroups ?? [])
    for (let index = 0; index < Math.max(1, group.Count); index++)
      for (const use of volumeUses(job, group, `[${index}]`).filter(({ readOnly }) => !readOnly)) {
        const [source, other] = existing.filter(({ row }) => isUseOf(use, row));
        if (other)
          throw new AppError(
            'invalid',
            `${labelOf(other.row)} exists on several nodes, so it cannot be copied`,
          );
        const place = JSON.stringify([group.Name, index, use.task.Name, use.targets[0] ?? use.label]);
        // The other members of a replicated volume are rebuilt from the first.
        if (source && !(source.row.ReplicaOf && index > 0)) mounts.push({ place, use, source });
      }
  return mounts;
}

/** Returns the volumes of one job that the other neither shares nor has a counterpart of. */
function unmatched(own: readonly Mount[], others: readonly Mount[]): Source[] {
  const hasMatch = ({ source, place }: Mount): boolean =>
    others.some((other) => other.place === place || other.source.row.ID === source.row.ID);
  const matched = own.filter(hasMatch).map(({ source }) => source);
  return own.map(({ source }) => source).filter((source) => !matched.includes(source));
}

/** @throws AppError if a volume of the target may be a renamed counterpart, which would keep its old data */
function requireCounterparts(origins: readonly Mount[], targets: readonly Mount[]): void {
  const from = unmatched(origins, targets).find(({ mode }) => mode !== 'off');
  const [to] = unmatched(targets, origins);
  if (!from || !to) return;
  throw new AppError(
    'invalid',
    `${labelOf(to.row)} would keep its data, and ${labelOf(from.row)} would not be copied: if they belong together, mount both in services of the same name, at the same path. Otherwise remove one of them for the seed`,
  );
}

/** Pairs the volumes that two jobs mount at the same place, and requires the permissions for both. */
export function findSeedPairs(
  state: StateReader,
  guard: AccessGuard,
  { Namespace, JobID, FromJobID, FromNamespace }: JobSeed & { readonly Namespace: string },
): SeedPair[] {
  for (const each of [Namespace, FromNamespace || Namespace])
    guard.require(backupPermissions.replaceVolume, each);
  const origins = mountsOf(state, FromNamespace || Namespace, FromJobID);

  const pairs = new Map<string, SeedPair>();
  const targets = mountsOf(state, Namespace, JobID);
  requireCounterparts(origins, targets);
  for (const to of targets) {
    const { ID } = to.source.row;
    const origin = origins.find(({ place }) => place === to.place)?.source;
    const isShared = origins.some(({ source }) => source.row.ID === ID);
    if (!origin || origin.mode === 'off' || isShared) continue;
    requireReplaceable(guard, [to.source]);
    pairs.set(ID, { to, from: findCopyable(state, guard, { VolumeID: origin.row.ID, Backup: '' }) });
  }
  if (pairs.size > 0) return [...pairs.values()];
  throw new AppError(
    'invalid',
    `${JobID} has no volume of its own that the same service of ${FromJobID} has at the same path, with backups: start ${JobID} from the same file first`,
  );
}

/** Whether a volume is known to hold a database, which is seeded only from a dump. */
const isDatabase = ({ to, from }: SeedPair): boolean =>
  [from, to.source].some((each) => each.row.Database || each.mode === 'dump');

/** Refuses a source that has no backup, or whose newest may be empty or would bring its database's passwords along. */
function backupRefusal(pair: SeedPair): AppError | undefined {
  const { row, mode } = pair.from;
  const [backup] = row.Backups;
  const argument = `-namespace=${row.Namespace} ${row.ID.slice(0, 8)}`;
  if (!backup)
    return new AppError('not-found', `${labelOf(row)} has no backup: run "serai backup run ${argument}"`);
  if (shrinksOf(row).length > 0)
    return new AppError(
      'conflict',
      `${labelOf(row)} has shrunk sharply, so its newest backup may be empty: see "serai attention"`,
    );

  if (backup.Mode === 'dump' || !isDatabase(pair)) return undefined;
  const advice =
    mode === 'dump'
      ? 'back it up while its database runs, with'
      : `give it a recipe, or have that of its image tried with "serai backup verify -rehearse ${argument}". Then run`;
  return new AppError(
    'conflict',
    `the newest backup of ${labelOf(row)} has the files of a database, and with them its passwords: ${advice} "serai backup run ${argument}"`,
  );
}

/** Refuses to copy volumes along with any passwords in them, unless the user has accepted each by its name. */
function passwordRefusal(
  pairs: readonly SeedPair[],
  acceptedVolumes: readonly string[],
): AppError | undefined {
  // A built-in recipe loads a dump with the target's passwords. Copied files or a job's own commands may bring the source's.
  const keepsTargetPasswords = (pair: SeedPair): boolean => {
    const block = backupBlockOf(pair.to.use);
    const isFromDump = isDatabase(pair) || pair.from.row.Backups[0]?.Mode === 'dump';
    return isFromDump && (block?.Mode !== 'dump' || Boolean(recipeCommands(block)));
  };
  const names = pairs
    .filter((pair) => !keepsTargetPasswords(pair))
    .map(({ from: { row } }) => unqualifiedVolumeName(row.Name, row.Namespace));
  if (names.every((name) => acceptedVolumes.includes(name))) return undefined;
  return new AppError(
    'conflict',
    `without a recipe, a volume is copied with any passwords in it, which then work in the target. To accept that, add ${names.map((name) => `-as-is=${name}`).join(' ')}`,
  );
}

/**
 * @param acceptedVolumes The names of the source volumes that the user lets be copied with any passwords in them.
 * @throws AppError with all reasons, one on each line, why the newest backups may not be copied
 */
function requireSeedable(pairs: readonly SeedPair[], acceptedVolumes: readonly string[]): void {
  const refusals = [...pairs.map(backupRefusal), passwordRefusal(pairs, acceptedVolumes)].flatMap(
    (refusal) => refusal ?? [],
  );
  const [first] = refusals;
  if (first) throw new AppError(first.code, refusals.map(({ message }) => message).join('\n'));
}

const newestBackup = ({ from }: SeedPair): RecordedBackup => must(from.row.Backups[0], 'backup');

/** Lets the target's task load a dump with the source's recipe. @throws AppError unless a task runs that can load it */
function prepareLoad(tx: Tx, { to: { source, use }, from }: SeedPair, dump: RecordedBackup): void {
  const { Database } = from.row;
  const needsRecipe = !source.row.Database && backupBlockOf(use)?.Mode !== 'dump';
  updateBackupSource(tx, source.row, needsRecipe && Database ? { Database } : {});
  if (!isLoaderRunning(tx, sourceOf(tx, source.row).row, dump))
    throw new AppError(
      'conflict',
      `no task that can load a dump runs on ${labelOf(source.row)}: start its database, with the same backup settings as that of ${labelOf(from.row)}`,
    );
}

/** Starts to restore each source's backup into its target, all or none. They run in turn, since volumes may share a task. */
export function startSeeding(
  tx: Tx,
  {
    context,
    guard,
    pairs,
    asIs,
  }: {
    readonly context: BackupContext;
    readonly guard: AccessGuard;
    readonly pairs: readonly SeedPair[];
    readonly asIs: readonly string[];
  },
  stamp: Stamp,
): BackupOperation[] {
  requireSeedable(pairs, asIs);
  const lock = `${seedLockPrefix}${stamp.uuid()}`;
  // Dumps go first: only a node can tell whether one loads, and a failure cancels the restores after it.
  const { dumps = [], files = [] } = Object.groupBy(pairs, (pair) =>
    newestBackup(pair).Mode === 'dump' ? 'dumps' : 'files',
  );
  const bestNode = '';
  return [...dumps, ...files].map((pair) => {
    const backup = newestBackup(pair);
    if (backup.Mode === 'dump') prepareLoad(tx, pair, backup);
    const sources = [sourceOf(tx, pair.to.source.row)];
    const copyOf = { id: pair.from.row.ID, lock };
    const { ID } = startRelocation(
      tx,
      { context, sources, wanted: bestNode, backup: backup.ID, copyOf, by: guard.caller },
      stamp,
    );
    return asBackupOperation(must(tx.get('operations', ID), 'operation'));
  });
}
