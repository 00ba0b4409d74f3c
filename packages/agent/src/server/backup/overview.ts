// SPDX-License-Identifier: MPL-2.0
// The backups as a caller sees them.

import {
  type BackupOperation,
  type BackupOverview,
  type BackupSource,
  backupPermissions,
  forPreviousRelease,
  isOperationOpen,
  zeroTime,
} from '@serai/api';
import { AppError } from '#base';
import { lacksDump } from '#model';
import { backupSettings, isTrialCluster, type StateReader } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { operationView } from '../operations/start.ts';
import {
  awaitsRebuild,
  backupOwnerOf,
  backupsOf,
  hasIntactSibling,
  siblingsOf,
} from '../volumes/replicas/replica-set.ts';
import {
  isBackedUp,
  isPerNode,
  isUnreachable,
  type Source,
  sourceOf,
  stateSourceRow,
  volumeSources,
} from '../volumes/sources.ts';
import type { BackupContext } from './context.ts';
import { asBackupOperation, isListed } from './operation.ts';
import { needsRecipeTrial } from './recipe-trial.ts';
import { shrinksOf } from './records.ts';
import { lateness } from './schedule.ts';
import { publicSettings } from './target.ts';

/** Number of finished operations that are listed for each namespace, of the scheduled ones and of the others. */
const listedOperations = 32;

/** Whether the caller may see the backups of a namespace's volumes, or with '' those of the cluster as a whole. */
export const mayRead = (guard: AccessGuard, namespace: string): boolean =>
  guard.has(namespace === '' ? backupPermissions.readCluster : backupPermissions.readVolume, namespace);

/** Returns the backups of a namespace, or with `*` of all, that the caller may see. */
export function overviewOf(
  { store, clock }: BackupContext,
  guard: AccessGuard,
  wanted: string,
): BackupOverview {
  const state = store.snapshot();
  const isOperator = mayRead(guard, '');
  const isVisible = ({ Namespace }: { readonly Namespace: string }): boolean =>
    Namespace === '' ? isOperator : (wanted === '*' || wanted === Namespace) && mayRead(guard, Namespace);

  const settings = backupSettings(state);
  const volumes = volumeSources(state)
    .filter(({ row, nodeId }) => nodeId !== '' || row.Backups.length + row.Copies.length > 0)
    .toSorted(
      (a, b) => a.row.Namespace.localeCompare(b.row.Namespace) || a.row.Name.localeCompare(b.row.Name),
    );
  const listed = state.list('operations').filter(isListed).map(asBackupOperation);
  return {
    Configured: settings !== undefined,
    Trial: isTrialCluster(state),
    Settings: settings && isOperator ? publicSettings(settings) : null,
    Sources: [sourceOf(state, stateSourceRow(state)), ...volumes]
      .filter(({ row }) => isVisible(row))
      .map((source) => viewOf(state, source, clock.nowMs())),
    Operations: recentOperations([...listed.filter(isVisible)]),
    ...forPreviousRelease.backupOverview,
  };
}

/** Returns the API's view of a volume's or the state's backups. A replica shows the backups and copies of all members. */
function viewOf(state: StateReader, source: Source, nowMs: number): BackupSource {
  const settings = backupSettings(state);
  const owner = source.isCovered ? sourceOf(state, backupOwnerOf(state, source.row)) : source;
  const isWanted = source.row.Kind === 'state' || isBackedUp(owner);
  const { ID, Kind, Namespace, Name, Copies, ReplicaOf } = source.row;
  // Any member's copy can be restored, but a decision about one is asked only for its own member.
  const ofSiblings = siblingsOf(state, source.row).flatMap((row) =>
    row.Copies.map((copy) => ({ ...copy, Diverged: false })),
  );
  const [BeforeShrink = '', ...BeforeEarlierShrinks] = shrinksOf(owner.row).map(({ Backup }) => Backup);
  const { Repository, RepositoryError, VerifiedMs, LastRestore, RehearsalError, RehearsalObstacle } =
    owner.row;

  return {
    ID,
    Kind,
    Namespace,
    Name,
    Repository,
    Backups: backupsOf(state, source.row),
    RepositoryError,
    // The others are remembered only in case their machine returns.
    Copies: [...Copies, ...ofSiblings].filter(({ NodeID }) => state.node(NodeID)),
    NodeID: source.nodeId,
    NodeName: state.node(source.nodeId)?.Name ?? '',
    Mode: source.mode,
    PerNode: isPerNode(source),
    AwaitsDump: lacksDump(source.row),
    Error: isWanted ? owner.row.Error : '',
    Verified: VerifiedMs > 0 ? new Date(VerifiedMs).toISOString() : zeroTime,
    ...(LastRestore && { LastRestore }),
    ...(RehearsalError && !source.policy.SkipRehearsal && { RehearsalError }),
    ...(RehearsalObstacle && !source.policy.SkipRehearsal && { RehearsalObstacle }),
    ...(needsRecipeTrial(source) &&
      !source.hasImpliedRecipe &&
      source.row.RecipeObstacle && { RecipeObstacle: source.row.RecipeObstacle }),
    Generation: source.row.Generation,
    Interval: source.policy.Interval ?? 0,
    Overdue:
      isWanted &&
      settings !== undefined &&
      !isTrialCluster(state) &&
      lateness(owner, settings).overdueMs <= nowMs,
    BeforeShrink,
    BeforeEarlierShrinks,
    CutOff: state.node(source.nodeId) !== undefined && isUnreachable(state, source.nodeId),
    AllocIDs: source.users.map((alloc) => alloc.ID),
    Replicated: Boolean(ReplicaOf),
    AwaitsRebuild: awaitsRebuild(state, source.row) && hasIntactSibling(state, source.row),
  };
}

function recentOperations(operations: readonly BackupOperation[]): BackupOperation[] {
  const all = operations.toSorted((a, b) => Date.parse(b.Created) - Date.parse(a.Created));
  const groups = Map.groupBy(all, ({ Namespace, Scheduled }) => `${Scheduled} ${Namespace}`);
  const listed = new Set([...groups.values()].flatMap((same) => same.slice(0, listedOperations)));
  return all.filter((each) => listed.has(each) || isOperationOpen(each));
}

/** Returns an operation with its progress, which only the leader knows. */
export function findOperation(
  { store, operationActivity }: BackupContext,
  id: string,
): BackupOperation | undefined {
  const state = store.snapshot();
  const row = state.get('operations', id);
  if (!row || !isListed(row)) return undefined;
  const { Progress, WaitingFor, Log } = operationView(state, row, operationActivity(id));
  return { ...asBackupOperation(row), Progress, WaitingFor, Notes: (Log ?? []).map(({ Text }) => Text) };
}

/** Finds a volume by ID. @throws AppError `not-found`, also if the caller may not see its namespace */
export function findSource(guard: AccessGuard, all: readonly Source[], id: string): Source {
  const source = all.find(({ row }) => row.ID === id);
  if (guard.ifVisible(source?.row) && source) return source;
  throw new AppError('not-found', 'volume not found');
}
