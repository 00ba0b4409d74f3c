// SPDX-License-Identifier: MPL-2.0
// The operations of `serai backup run` and `serai backup verify`. They lock nothing, and start child operations.

import { type BackupOperation, backupOperationText, type Operation } from '@serai/api';
import { AppError } from '#base';
import { deferredDump, isBeingDeleted, isClientTerminal, lacksDump } from '#model';
import { activeRelocation, type BackupSourceRow, type StateReader, type Tx } from '#state';
import type { Principal } from '../authz/principal.ts';
import type { Stamp } from '../core/stamp.ts';
import { mention, startOperation } from '../operations/start.ts';
import { siblingsOf } from '../volumes/replicas/replica-set.ts';
import {
  backupSets,
  isBackedUp,
  labelOf,
  type Source,
  sourceOf,
  stateSourceRow,
  storedSources,
  volumeSources,
} from '../volumes/sources.ts';
import { checkTargetFor, startBackup } from './back-up.ts';
import {
  type ChildOperation,
  cancelChildren,
  type ParentData,
  requireNoErrors,
  runChildren,
} from './child-operations.ts';
import { type BackupKind, type BackupRun, logEffectOnTasks, runPermissions } from './operation.ts';
import { retained } from './records.ts';
import { rehearsalBlocker, startRehearsal } from './rehearsal.ts';
import { mayBeDamaged, startRepositoryCheck } from './repositories.ts';
import { awaitsRestart, hasBackupSlot, skipReason } from './schedule.ts';
import { openTarget, requireOwnTarget } from './target.ts';
import { backupBlocker } from './waiting-moves.ts';

interface Args {
  readonly Listing: Pick<BackupOperation, 'Kind' | 'Namespace' | 'VolumeIDs' | 'Subject'>;
  /** The loads that had failed before the request, which accepts what they have left. */
  readonly Accepted?: readonly string[];
  /** The namespaces in which the starter of a rehearsal may run jobs. */
  readonly Namespaces?: readonly string[];
}

type Run = BackupRun<Args, ParentData>;

/** A requested backup: the volumes, then the state that records them, then the retention. */
export const backupRun: BackupKind<Args, ParentData> = {
  name: 'backup-run',
  permissions: runPermissions,
  steps: {
    connect: {
      description: 'Check the target',
      run: (run) => checkTargetFor(run, [...requestedVolumes(run).filter(isBackedUp), stateSource(run)]),
    },
    volumes: {
      description: 'Back up the volumes',
      run: backUpVolumes,
    },
    state: {
      description: 'Back up the cluster state',
      run: (run) => runOnOwnTarget(run, [childBackup(run, [stateSource(run)])]),
    },
    prune: {
      description: 'Remove expired backups',
      run: async (run) => {
        await verifySuspectBackups(run);
        const { settings } = openTarget(run.context);
        const state = stateSource(run);
        const due = [...requestedVolumes(run), state].filter(
          ({ row }) => retained(row, settings, state.row.Backups).Expired.length > 0,
        );
        await checkRepositories(run, due, 'prune');
        requireNoErrors(run);
      },
    },
  },
  undo: cancelChildren,
};

const missingBackups = 'some backups were missing, and are no longer listed';

/** A requested verification: every recorded backup must be in the target, and all its data must be readable. */
export const backupVerify: BackupKind<Args, ParentData> = {
  name: 'backup-verify',
  permissions: runPermissions,
  steps: {
    verify: {
      description: 'Read the backups back',
      run: async (run) => {
        const sources = [...requestedVolumes(run), ...(namesVolumes(run) ? [] : [stateSource(run)])].filter(
          ({ row }) => row.Backups.length > 0,
        );
        if (sources.length === 0) throw new AppError('not-found', 'there is no backup to verify yet');
        await checkRepositories(run, sources, 'verify');
        // Only a repair leaves a check incomplete.
        const { IsPartial, Data } = run.stored();
        if (IsPartial)
          await run.save(() => ({ Errors: [...new Set([...(Data.Errors ?? []), missingBackups])] }));
        if (run.args.Listing.Kind === 'verify') requireNoErrors(run);
      },
    },
    rehearse: { description: 'Rehearse the restores', run: rehearseVolumes },
  },
  undo: cancelChildren,
};

/** Starts a requested backup or verification. */
export function startRequested(
  tx: Tx,
  { Listing, by, ...more }: Args & { readonly by: Principal | null },
  stamp: Stamp,
): Operation {
  const kind = Listing.Kind === 'backup' ? backupRun : backupVerify;
  const request = {
    kind,
    namespace: Listing.Namespace,
    description: backupOperationText(Listing),
    locks: [],
    ...(Listing.Kind === 'verify' && { steps: ['verify'] }),
    args: { ...more, Listing, Accepted: failedLoads(tx, Listing.VolumeIDs ?? []) },
    by,
  };
  return startOperation(tx, request, stamp);
}

/** Identifies the restores of these volumes that have ended without loading their dumps. */
const failedLoads = (state: StateReader, ids: readonly string[]): string[] =>
  storedSources(state, ids)
    .flatMap(({ row }) => [row, ...siblingsOf(state, row)])
    .filter((row) => lacksDump(row) && !deferredDump(row) && !activeRelocation(state, row.ID))
    .map(({ ID, RestoredMs = 0 }) => `${ID}@${RestoredMs}`);

async function backUpVolumes(run: Run): Promise<void> {
  const { store, clock } = run.context;
  const { wanted = [], skipped = [] } = Object.groupBy(requestedVolumes(run), (each) =>
    namesVolumes(run) || !skipReason(store.snapshot(), each) ? 'wanted' : 'skipped',
  );
  for (const each of skipped.filter(isBackedUp)) {
    const warn = each.volume && isBeingDeleted(each.volume) ? run.warn : run.warnIncomplete;
    await warn(`Skipped ${labelOf(each.row)}: ${skipReason(store.snapshot(), each)}`);
  }

  const children = childSets(store.snapshot(), wanted, clock.nowMs()).map((set) => childBackup(run, set));
  await runOnOwnTarget(run, children);
  await logEffectOnTasks(run);
  await warnOfRestores(run);

  // A volume that was requested by name must not be skipped silently.
  const { CreateIndex, Data } = run.stored();
  if (Data.Errors?.length) return;
  const Errors = (run.args.Listing.VolumeIDs ?? []).flatMap((id) => {
    const [source] = storedSources(store.snapshot(), [id]);
    if ((source?.row.Backups[0]?.Index ?? 0) > CreateIndex) return [];
    const why = source?.nodeId && !source.isLost ? 'its backup settings have changed' : 'it no longer exists';
    return `${source ? labelOf(source.row) : `volume ${id.slice(0, 8)}`} was not backed up: ${why}`;
  });
  if (Errors.length > 0) await run.save(() => ({ Errors, ErrorCount: Errors.length }));
}

/** Groups volumes into child backups. Freshly moved ones share one per node, since their sets are not known yet. */
function childSets(state: StateReader, sources: readonly Source[], nowMs: number): Source[][] {
  const { moved = [], others = [] } = Object.groupBy(sources.filter(isBackedUp), (each) =>
    each.users.every(isClientTerminal) && awaitsRestart(state, [each], nowMs) ? 'moved' : 'others',
  );
  const byPlace = Map.groupBy(moved, ({ nodeId, row }) => `${nodeId} ${row.Namespace}`);
  return [...backupSets(others), ...byPlace.values()];
}

/** Warns of each volume that was restored between the request and its backup, which thus has the restored data. */
async function warnOfRestores(run: Run): Promise<void> {
  for (const { row } of requestedVolumes(run)) {
    const { RestoredMs = 0 } = row;
    const [newest] = row.Backups;
    if (newest && RestoredMs > Date.parse(run.stored().Created) && Date.parse(newest.Time) >= RestoredMs)
      await run.warn(`A restore of ${labelOf(row)} went first, so this backup has the restored data`);
  }
}

/** Verifies repositories that may be damaged, since new backups share their data, and warns of failed rehearsals. */
async function verifySuspectBackups(run: Run): Promise<void> {
  const sources = namesVolumes(run)
    ? requestedVolumes(run)
    : [...requestedVolumes(run).filter(isBackedUp), stateSource(run)];
  const suspect = sources.filter(({ row }) => row.IsDamaged || mayBeDamaged(row));
  await checkRepositories(run, suspect, 'verify');

  for (const { row, policy } of sources)
    if (row.RehearsalError && !policy.SkipRehearsal)
      await run.warn(
        `The last rehearsal of ${labelOf(row)} failed: check this backup with "serai backup verify -rehearse"`,
      );
}

const namesVolumes = ({ args }: Run): boolean => Boolean(args.Listing.VolumeIDs?.length);

const requestedVolumes = (run: Run): Source[] =>
  volumeSources(run.context.store.snapshot()).filter(
    ({ row }) => !namesVolumes(run) || run.args.Listing.VolumeIDs?.includes(row.ID),
  );

const stateSource = ({ context: { store } }: Run): Source =>
  sourceOf(store.snapshot(), stateSourceRow(store.snapshot()));

/**
 * Returns a function that names what a child backup or repository check must wait for: another operation on its
 * volumes, or a free backup slot on the machine `runsOn`. The parent waits instead of queuing the child, since queued
 * operations count against the limits on concurrent backups and on unfinished operations.
 */
const childStartBlocker =
  ({ args }: Run, rows: readonly BackupSourceRow[], runsOn: string | undefined): ChildOperation['obstacle'] =>
  (state, { nowMs }) => {
    const other = backupBlocker(state, rows);
    if (other) return mention(other, args.Listing.Namespace);
    return runsOn === undefined || hasBackupSlot(state, runsOn, nowMs) ? undefined : 'other backups';
  };

/**
 * Returns the child operation that backs up the cluster state or one set of volumes. A volume may lack its dump only if
 * the load had failed before the request.
 */
function childBackup(run: Run, sources: readonly Source[]): ChildOperation {
  const rows = sources.map(({ row }) => row);
  const ids = rows.map(({ ID }) => ID);
  return {
    key: ids.toSorted().join(),
    obstacle: (state, at) =>
      childStartBlocker(run, rows, sources[0]?.nodeId || undefined)(state, at) ??
      (awaitsRestart(state, sources, at.nowMs) ? 'the tasks to start again' : undefined),
    repeats: true,
    start: (tx, stamp) => {
      const failed = failedLoads(tx, ids);
      const accepts = failed.length > 0 && failed.every((load) => run.args.Accepted?.includes(load));
      return startBackup(tx, { sources, cause: accepts ? 'named' : 'request' }, stamp);
    },
  };
}

async function checkRepositories(run: Run, sources: readonly Source[], step: string): Promise<void> {
  const childOf = ({ row }: Source): ChildOperation => ({
    key: `${step} ${row.ID}`,
    obstacle: childStartBlocker(run, [row], ''),
    repeats: true,
    start: (tx, stamp) => startRepositoryCheck(tx, { row, steps: [step] }, stamp),
  });
  await runOnOwnTarget(run, sources.map(childOf));
}

async function rehearseVolumes(run: Run): Promise<void> {
  const sources = requestedVolumes(run).filter(
    (each) =>
      run.args.Namespaces?.includes(each.row.Namespace) &&
      !each.policy.SkipRehearsal &&
      (namesVolumes(run) ? !each.isCovered : isBackedUp(each)),
  );
  if (sources.length === 0)
    throw new AppError('not-found', 'there is no volume to rehearse, apart from any with skip_rehearsal');

  const childOf = ({ row }: Source): ChildOperation => ({
    key: `rehearse ${row.ID}`,
    obstacle: (state) => {
      const other = rehearsalBlocker(state, sourceOf(state, row));
      return other && mention(other, run.args.Listing.Namespace);
    },
    repeats: true,
    start: (tx, stamp) => startRehearsal(tx, sourceOf(tx, row), stamp),
  });
  await runChildren(run, sources.map(childOf));
  requireNoErrors(run);
}

/** Runs child operations. A resumed backup first checks that no other cluster has taken over the target. */
async function runOnOwnTarget(run: Run, children: readonly ChildOperation[]): Promise<void> {
  if (run.args.Listing.Kind === 'backup' && run.stored().Resumptions > 0)
    await requireOwnTarget(run.context, run.signal);
  await runChildren(run, children);
}
