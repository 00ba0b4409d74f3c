// SPDX-License-Identifier: MPL-2.0
// Decides which groups of a service job have to wait in a deployment: for images to be pulled, or for the groups in their
// `depends_on`. Once a group has joined the deployment, it never waits again.

import type { Allocation, GroupDependency, Job, TaskGroup } from '@serai/api';
import {
  clientStatus,
  deploysVersion,
  excludeEachOther,
  findTaskGroup,
  groupLabel,
  groupsToPull,
  hasFinished,
  hasRunOnce,
  isOfSameRun,
  isOfVersion,
  isRecreated,
  isSinceStart,
  isSkippedGroup,
  isTerminal,
  runsOnce,
  tasksUpdated,
} from '#model';
import type { ReconcileInput } from './collector.ts';
import type { DeploymentProgress } from './deployment-progress.ts';

interface GateInput {
  readonly input: ReconcileInput;
  readonly job: Job;
  readonly progress: DeploymentProgress;
  /** The allocations of each group. */
  readonly groups: ReadonlyMap<string, readonly Allocation[]>;
}

/** The waits of one job version's groups, in one scheduling attempt. */
export class ReleaseGates {
  readonly #of: GateInput;
  /** Whether nothing waits: the job has no such settings, its deployment has succeeded, or this is a dry run. */
  readonly #isOpen: boolean;
  /** What every group waits for while images are being pulled. */
  readonly #pulling: string | undefined;
  readonly #pulled: ReadonlySet<string>;
  readonly #unmet = new Map<string, string | undefined>();

  constructor(of: GateInput) {
    const { input, job, progress } = of;
    this.#of = of;
    const isReleased = deploysVersion(progress.previous, job);
    this.#isOpen = !job.Release || isReleased || input.evaluation.AnnotatePlan;
    this.#pulled = new Set(groupsToPull(job).map(({ Name }) => Name));
    const images = [...this.#pulled].map((name) => JSON.stringify(name));
    this.#pulling =
      images.length > 0 ? `waiting for the images of ${truncatedList(images)} to be pulled` : undefined;
  }

  /** Returns why a group must stay at the version that it runs, or undefined if it is reconciled as usual. */
  waitOf(group: TaskGroup): string | undefined {
    if (this.#isOpen) return undefined;
    const { progress, job } = this.#of;
    if (progress.failed) return this.#isPartlyDeployed(group) ? undefined : 'the deployment has failed';
    if (this.#pulling !== undefined) return this.#keepsTasks(group) ? 'keeping its tasks' : this.#pulling;
    const allocs = this.#allocsOf(group);
    if (progress.stateOf(group.Name) || allocs.some((alloc) => isOfVersion(alloc, job))) return undefined;
    return group.DependsOn?.length && this.#startsTasks(group) ? this.#firstUnmet(group) : undefined;
  }

  /** Whether a skipped group without instances may start: the images are pinned, and its dependencies are met. */
  mayStart(group: TaskGroup): boolean {
    return this.#isOpen || (this.#pulling === undefined && this.#firstUnmet(group) === undefined);
  }

  /**
   * Whether a group that the job no longer has must keep running, because the old version of the others may need it. It
   * stops when they are all done, or when one that needs its port or volume may start.
   */
  keepsRemovedGroup(name: string, allocs: readonly Allocation[], areOthersDone: boolean): boolean {
    const { progress, job } = this.#of;
    const old = findTaskGroup(allocs.find((alloc) => !isTerminal(alloc))?.Job, name);
    if (this.#isOpen || !old) return false;
    if (progress.failed || this.#pulling !== undefined) return true;
    const takesOver = (group: TaskGroup): boolean =>
      group.Count > 0 && excludeEachOther(old, group) && this.waitOf(group) === undefined;
    return !areOthersDone && !job.TaskGroups?.some(takesOver);
  }

  /** Whether the deployment has begun a long-running group, but not all instances became healthy or were promoted. */
  #isPartlyDeployed(group: TaskGroup): boolean {
    const state = this.#of.progress.stateOf(group.Name);
    if (!state || runsOnce(group)) return false;
    // Those that have crashed since then must still be rescheduled.
    const onceHealthy = this.#allocsOf(group).filter(
      (alloc) => alloc.DeploymentID === this.#of.progress.current?.ID && alloc.DeploymentStatus?.Healthy,
    );
    return (
      Math.max(state.HealthyAllocs, onceHealthy.length) < state.DesiredTotal ||
      (state.DesiredCanaries > 0 && !state.Promoted)
    );
  }

  /** Whether a group runs, and the version leaves its tasks alone whatever the pull finds. */
  #keepsTasks(group: TaskGroup): boolean {
    if (runsOnce(group) || group.Count === 0 || this.#pulled.has(group.Name)) return false;
    return this.#allocsOf(group).some(isRunning) && !this.#startsTasks(group);
  }

  /** Whether the version starts a group or replaces its tasks. A new count alone does not wait. */
  #startsTasks(group: TaskGroup): boolean {
    const { input, job } = this.#of;
    const allocs = this.#allocsOf(group);
    if (runsOnce(group)) return !hasRunOnce(job, group, allocs);
    const existing = allocs.filter((alloc) => !isTerminal(alloc) || hasFinished(alloc));
    if (existing.length === 0) return group.Count > 0;
    return existing.some((alloc) => input.updateVerdict(alloc, job, group).kind === 'destructive');
  }

  /** Describes a group's first unmet dependency. Indirect ones count, because an unchanged group in between does not wait. */
  #firstUnmet(group: TaskGroup): string | undefined {
    if (this.#unmet.has(group.Name)) return this.#unmet.get(group.Name);
    this.#unmet.set(group.Name, undefined);
    for (const dependency of group.DependsOn ?? []) {
      const other = findTaskGroup(this.#of.job, dependency.Name);
      const message = other && (this.#firstUnmet(other) ?? this.#describeIfUnmet(other, dependency));
      if (message === undefined) continue;
      this.#unmet.set(group.Name, message);
      return message;
    }
    return undefined;
  }

  #describeIfUnmet(group: TaskGroup, { Condition, Restart }: GroupDependency): string | undefined {
    const { job } = this.#of;
    if (isSkippedGroup(job, group.Name)) return undefined;
    const allocs = this.#allocsOf(group);
    const waiting = `waiting for ${groupLabel(job, group.Name)} to`;
    if (runsOnce(group)) {
      if (hasRunOnce(job, group, allocs)) return undefined;
      if (Condition !== 'started') return `${waiting} complete`;
      return allocs.some((alloc) => isRunning(alloc) && isOfSameRun(alloc, job))
        ? undefined
        : `${waiting} start`;
    }

    const hasTasks = (alloc: Allocation): boolean =>
      alloc.Job !== null &&
      isSinceStart(alloc, job) &&
      !isRecreated(alloc, job) &&
      !tasksUpdated(job, alloc.Job, group.Name);
    const isReady = (alloc: Allocation): boolean => {
      if (hasFinished(alloc)) return hasTasks(alloc);
      if (!isRunning(alloc)) return false;
      // An unchanged allocation joins the deployment in place, and its client then judges its health again.
      return Condition === 'started'
        ? hasTasks(alloc)
        : isOfVersion(alloc, job) && alloc.DeploymentStatus?.Healthy === true;
    };
    // A group that restarted beside an old instance could connect to that one again.
    if (Restart && allocs.some((alloc) => !isTerminal(alloc) && !hasTasks(alloc)))
      return `${waiting} be replaced`;
    if (new Set(allocs.filter(isReady).map(({ Name }) => Name)).size >= group.Count) return undefined;
    return `${waiting} ${Condition === 'started' ? 'start' : 'be healthy'}`;
  }

  #allocsOf({ Name }: TaskGroup): readonly Allocation[] {
    return this.#of.groups.get(Name) ?? [];
  }
}

const isRunning = (alloc: Allocation): boolean =>
  !isTerminal(alloc) && alloc.ClientStatus === clientStatus.running && !alloc.DeploymentStatus?.Canary;

/** Number of groups that the message about pulled images names. */
const namedGroups = 5;

const truncatedList = (names: readonly string[]): string =>
  [...names.slice(0, namedGroups), ...(names.length > namedGroups ? ['…'] : [])].join(', ');
