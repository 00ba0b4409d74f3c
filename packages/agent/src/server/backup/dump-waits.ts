// SPDX-License-Identifier: MPL-2.0
// What a dump that is not loaded yet means for a release or a one-off run. Pure.

import { isOperationOpen, type Job } from '@serai/api';
import { AppError, shellQuote } from '#base';
import {
  deferredDump,
  findTaskGroup,
  isReservedForDump,
  isSkippedGroup,
  isTerminal,
  isUseOf,
  lacksDump,
  volumeState,
  volumeUses,
} from '#model';
import {
  activeRelocation,
  type BackupSourceRow,
  dumpedVolumes,
  operationsOf,
  type StateReader,
  volumeLock,
  volumeNodeId,
} from '#state';
import { labelOf } from '../volumes/sources.ts';

/** Maximum number of failed attempts to fetch a deferred dump. Then a release that waits for it fails. */
const maxAwaitedFetches = 5;

/** Returns the command that repeats the restore of a dump. */
export function restoreAgainCommand(row: BackupSourceRow): string {
  const dump = volumeState(row).deferral ?? row.UndoneLoad;
  return `serai volume restore -namespace=${row.Namespace} ${dump ? `-backup=${shellQuote(dump.Backup)} ` : ''}${shellQuote(row.ID.slice(0, 8))}`;
}

/** Returns an error message if a job's deferred dump failed to load after `sinceIndex`, and was rolled back. */
export function undoneLoad(state: StateReader, job: Job, sinceIndex: number): string | undefined {
  const row = (job.TaskGroups ?? [])
    .filter(({ Name }) => !isSkippedGroup(job, Name))
    .flatMap((group) => volumeUses(job, group, '[0]'))
    .flatMap((use) => dumpedVolumes(state, job.Namespace, use))
    .find(({ UndoneLoad }) => UndoneLoad && UndoneLoad.Index > sinceIndex);
  return (
    row &&
    `the dump of ${labelOf(row)} was not loaded (${row.UndoneLoad?.Error}): fix the cause, and run "${restoreAgainCommand(row)}"`
  );
}

/** Returns the volumes whose dumps a job version needs, and its allocations wait for. */
const awaitedVolumes = (state: StateReader, job: Job): BackupSourceRow[] =>
  state
    .activeAllocsIncludingPurged(job.Namespace, job.ID)
    .filter(
      (alloc) =>
        alloc.DesiredTransition.AwaitsDump && !isTerminal(alloc) && !isSkippedGroup(job, alloc.TaskGroup),
    )
    .flatMap(({ TaskGroup, Name, NodeID }) => {
      const group = findTaskGroup(job, TaskGroup);
      return (group?.Count ? volumeUses(job, group, Name) : [])
        .flatMap((use) => dumpedVolumes(state, job.Namespace, use))
        .filter((row) => lacksDump(row) && volumeNodeId(state, row) === NodeID);
    });

/** Describes the dumps of a job that the servers have failed to fetch so far. */
export const dumpRetryLines = (state: StateReader, job: Job): string[] =>
  awaitedVolumes(state, job).flatMap((row) => {
    const failure = volumeState(row).deferral?.Failure;
    return failure
      ? `Waiting for another attempt to fetch the dump of ${labelOf(row)}: ${failure.Error}`
      : [];
  });

/** Returns why a dump that a job waits for will not load. A deferred one gets an attempt after `sinceIndex` first. */
export function dumpFailure(state: StateReader, job: Job, sinceIndex: number): string | undefined {
  for (const row of awaitedVolumes(state, job)) {
    const restores = operationsOf(state, row.Namespace)
      .filter(({ Kind, Locks }) => Kind === 'volume-restore' && Locks.includes(volumeLock(row.ID)))
      .sort((a, b) => b.ModifyIndex - a.ModifyIndex);
    if (restores.some(isOperationOpen)) continue;

    const [last] = restores;
    const what = `the dump of ${labelOf(row)} was not loaded${last?.Error ? ` (${last.Error})` : ''}`;
    if (!deferredDump(row)) return `${what}: fix the cause, and run "${restoreAgainCommand(row)}"`;
    const failedFetches = volumeState(row).deferral?.Failure?.Count ?? 0;
    if (failedFetches >= maxAwaitedFetches && last && last.ModifyIndex > sinceIndex)
      return `${what}: fix the cause`;
  }
  return undefined;
}

/** @throws AppError `conflict` if a one-off run would use a volume before its deferred dump is loaded */
export function requireNoDeferredDump(state: StateReader, run: Job): void {
  const waiting = (run.TaskGroups ?? [])
    .flatMap((group) => volumeUses(run, group, '[0]'))
    .flatMap((use) => state.volumeRecords(run.Namespace, use.name).filter((row) => isUseOf(use, row)))
    .find((row) => isReservedForDump(row) && volumeNodeId(state, row) !== '');
  if (!waiting) return;

  const advice =
    deferredDump(waiting) || activeRelocation(state, waiting.ID)
      ? 'start its service with "compose up" or "job run", and try again when that is healthy'
      : `fix why it failed to load, and run "${restoreAgainCommand(waiting)}"`;
  throw new AppError(
    'conflict',
    `${labelOf(waiting)} waits for its dump, which a one-off run does not load: ${advice}`,
  );
}
