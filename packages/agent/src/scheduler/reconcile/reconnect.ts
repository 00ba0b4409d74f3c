// SPDX-License-Identifier: MPL-2.0
// Decides whether the original allocation or its replacement is kept when a disconnected client reconnects.

import type { Allocation, Job } from '@serai/api';
import {
  clientStatus,
  isAwaitingReconnect,
  isOfJob,
  isServerTerminal,
  isTerminal,
  tasksUpdated,
} from '#model';
import { nsOfIso, withClientStatus } from '../alloc-rows.ts';
import { disconnectRulesOf } from './disconnect.ts';
import { type Stop, stopReason } from './result.ts';

/** The allocations to stop and to keep after a client reconnects. */
export interface ReconnectOutcome {
  readonly stop: readonly Stop[];
  /** originals that stay, with a note that their client is back */
  readonly kept: readonly Allocation[];
}

/**
 * Decides whether original allocations or their replacements are kept when a disconnected client reconnects. It goes
 * oldest first, so only one survives if several return at once. `all` has the alternatives, excluding those being lost
 * at the same moment.
 */
export function reconnect(options: {
  readonly returning: readonly Allocation[];
  readonly all: readonly Allocation[];
  readonly job: Job;
  readonly nowNs: number;
  /** Whether the deployment is held up, so that nothing would replace an original with outdated tasks. */
  readonly keepsOutdated?: boolean;
}): ReconnectOutcome {
  const stopped = new Map<string, Stop>();
  const kept: Allocation[] = [];
  const stop = (alloc: Allocation): void => {
    if (!isServerTerminal(alloc)) stopped.set(alloc.ID, { alloc, description: stopReason.reconnected });
  };
  for (const original of [...options.returning].sort((a, b) => a.CreateIndex - b.CreateIndex)) {
    if (stopped.has(original.ID)) continue;
    const replacements = options.all.filter((alloc) => isRival(alloc, original) && !stopped.has(alloc.ID));
    if (
      !isWanted(original, options.job, options.keepsOutdated) ||
      replacements.some((other) => isPreferred(other, original))
    ) {
      stop(original);
      continue;
    }
    // Drop the evaluation for the disconnect timeout, or a later failure would wait for it to be rescheduled.
    kept.push({ ...withClientStatus(original, original.ClientStatus, options.nowNs), FollowupEvalID: '' });
    for (const alloc of replacements) stop(alloc);
  }
  return { stop: [...stopped.values()], kept };
}

/**
 * Whether only one of the two may stay. A canary or surge replacement shares its name with a predecessor on purpose, and
 * the update decides when that one stops.
 */
function isRival(alloc: Allocation, original: Allocation): boolean {
  if (alloc.ID === original.ID || alloc.Name !== original.Name || isTerminal(alloc)) return false;
  if (Boolean(alloc.DeploymentStatus?.Canary) !== Boolean(original.DeploymentStatus?.Canary)) return false;
  return alloc.CreateIndex >= original.CreateIndex || isAwaitingReconnect(alloc);
}

/** Whether an original is of a wanted version, healthy and not about to go elsewhere. */
function isWanted(original: Allocation, job: Job, keepsOutdated = false): boolean {
  const transition = original.DesiredTransition;
  return (
    !isServerTerminal(original) &&
    original.ClientStatus !== clientStatus.failed &&
    !transition.Migrate &&
    !transition.Reschedule &&
    !transition.ForceReschedule &&
    original.Job !== null &&
    isOfJob(original, job) &&
    (original.Job.Version >= job.Version ||
      (keepsOutdated && tasksUpdated(job, original.Job, original.TaskGroup)))
  );
}

/** The replacement stays rather than the original. */
function isPreferred(replacement: Allocation, original: Allocation): boolean {
  const newer = (replacement.Job?.Version ?? 0) - (original.Job?.Version ?? 0);
  if (newer !== 0) return newer > 0;
  if (replacement.ClientStatus !== clientStatus.running) return false;
  if (original.ClientStatus === clientStatus.pending) return true;
  switch (disconnectRulesOf(original).reconcile) {
    case 'keep_original':
      return false;
    case 'keep_replacement':
      return true;
    case 'longest_running':
      return runningSinceNs(replacement) < runningSinceNs(original);
    default:
      return scoreOf(replacement) > scoreOf(original);
  }
}

function runningSinceNs(alloc: Allocation): number {
  let since = Number.POSITIVE_INFINITY;
  for (const state of Object.values(alloc.TaskStates ?? {})) {
    since = Math.min(since, nsOfIso(state.StartedAt) ?? Number.POSITIVE_INFINITY);
  }
  return since;
}

/** Score of its node when it was placed. */
function scoreOf(alloc: Allocation): number {
  return alloc.Metrics?.ScoreMetaData?.find((meta) => meta.NodeID === alloc.NodeID)?.NormScore ?? 0;
}
