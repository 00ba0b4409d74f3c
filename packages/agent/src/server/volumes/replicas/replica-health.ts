// SPDX-License-Identifier: MPL-2.0
// What the health of a replicated volume's members allows: which one is backed up, moved or rebuilt. Pure.

import type { Allocation } from '@serai/api';
import { AppError } from '#base';
import {
  claimsPrimary,
  findTaskGroup,
  hasOutdatedFiles,
  isClientTerminal,
  isHealthyReplica,
  lacksDump,
  spareReplicas,
} from '#model';
import { failingFirst } from '#scheduler';
import { type BackupSourceRow, type StateReader, type Tx, updateBackupSource } from '#state';
import { groupsUsing, isUnreachable, labelOf, type Source, sourceOf } from '../sources.ts';
import { awaitsRebuild, isIntact, membersOf, siblingsOf } from './replica-set.ts';

/** Returns the allocation on a member of a replicated volume, if its node reports it as healthy. */
export function healthyUser(state: StateReader, { row, users }: Source): Allocation | undefined {
  return users.find(
    (alloc) =>
      alloc.JobID === row.ReplicaOf?.JobID &&
      alloc.TaskGroup === row.ReplicaOf.TaskGroup &&
      isHealthyReplica(state, alloc),
  );
}

/** Whether a member of a replicated volume is within the count of a group that should be running. */
export const isWantedMember = (state: StateReader, row: BackupSourceRow): boolean =>
  groupsUsing(state, row).some(
    ({ job, group, index }) => job.ID === row.ReplicaOf?.JobID && index < group.Count,
  );

/**
 * Returns the volume that a backup reads: of a replicated one, a healthy member, and the primary only as the last choice.
 * @throws AppError `unavailable` if no member is known to have good data
 */
export function volumeToRead(state: StateReader, source: Source): Source {
  if (!source.row.ReplicaOf) return source;
  const members = membersOf(state, source.row)
    .map((row) => sourceOf(state, row))
    .filter((member) => isIntact(state, member.row) || healthyUser(state, member));
  const healthy = members.flatMap((member) => healthyUser(state, member) ?? []);
  const [best] = healthy.toSorted(failingFirst(state, healthy));

  const isStopped = members.every(
    ({ row, users }) => users.every(isClientTerminal) && !isWantedMember(state, row),
  );
  const current = members.find(({ row, nodeId }) => !row.BehindSinceMs && !isUnreachable(state, nodeId));
  const reader =
    members.find(({ row, users }) => lacksDump(row) || users.some(({ ID }) => ID === best?.ID)) ??
    (isStopped ? current : undefined);
  if (reader) return reader;
  throw new AppError('unavailable', 'none of its members is healthy');
}

/** Throws if stopping this member would leave a replicated volume too few healthy ones. @throws AppError */
export function requireSpareMember(state: StateReader, source: Source): void {
  const alloc = healthyUser(state, source);
  const group = alloc && findTaskGroup(state.job(alloc.Namespace, alloc.JobID), alloc.TaskGroup);
  if (
    group &&
    spareReplicas(state, group, state.activeAllocsIncludingPurged(alloc.Namespace, alloc.JobID)) < 1
  )
    throw new AppError(
      'conflict',
      `${labelOf(source.row)} is one of the last healthy members of job ${alloc.JobID}: repair the others first`,
    );
}

/** Returns why a member can't start empty and copy the data of the others now, if it can't. */
export function rebuildObstacle(state: StateReader, row: BackupSourceRow): string | undefined {
  const others = siblingsOf(state, row).filter(
    (other) => !awaitsRebuild(state, other) && isWantedMember(state, other),
  );
  if (!others.some((other) => isIntact(state, other))) return 'no other member has the data';
  const unhealthy = others.find((other) => !healthyUser(state, sourceOf(state, other)));
  return unhealthy && `the instance with ${labelOf(unhealthy)} is not healthy`;
}

/**
 * Returns whether a replica has its group's data, and since when it has been unhealthy while another is healthy. One
 * that scaling has left unused then no longer counts as having the data.
 */
export function dataStatusOf(
  state: StateReader,
  known: BackupSourceRow,
  nowMs: number,
): Required<Pick<BackupSourceRow, 'HasData' | 'BehindSinceMs'>> {
  const source = sourceOf(state, known);
  const { row } = source;
  const { HasData = false, BehindSinceMs = 0 } = row;
  if (healthyUser(state, source)) return { HasData: true, BehindSinceMs: 0 };

  const isAhead = (other: BackupSourceRow): boolean =>
    isWantedMember(state, other) && healthyUser(state, sourceOf(state, other)) !== undefined;
  if (!siblingsOf(state, row).some(isAhead)) return { HasData, BehindSinceMs };
  return { HasData: HasData && isWantedMember(state, row), BehindSinceMs: BehindSinceMs || nowMs };
}

/** Records a replica's role and health as it is stopped, unless an earlier restore has stopped it already. */
export function recordMemberStop(tx: Tx, source: Source): void {
  if (!source.row.ReplicaOf || hasOutdatedFiles(source.row)) return;
  const alloc = healthyUser(tx, source);
  const isPrimary = alloc !== undefined && tx.reportedChecks(alloc).byService.some(claimsPrimary);
  const isSound = alloc !== undefined || (source.row.HasData && !source.row.BehindSinceMs);
  updateBackupSource(tx, source.row, {
    StoppedAs: isPrimary ? 'primary' : isSound ? 'healthy' : 'unhealthy',
  });
}

/** Throws if some replicas are healthy, but none of them runs the job's newest version, which a restore would start. */
export function requireProvenVersion(state: StateReader, row: BackupSourceRow): void {
  const job = state.job(row.Namespace, row.ReplicaOf?.JobID ?? '');
  const versions = membersOf(state, row).flatMap(
    (each) => healthyUser(state, sourceOf(state, each))?.Job?.Version ?? [],
  );
  if (job && versions.length > 0 && !versions.includes(job.Version))
    throw new AppError(
      'conflict',
      `the restore would start version ${job.Version} of job ${job.ID}, which no healthy member runs: first finish that update, or run "serai job revert -namespace=${job.Namespace} ${job.ID} ${Math.max(...versions)}"`,
    );
}
