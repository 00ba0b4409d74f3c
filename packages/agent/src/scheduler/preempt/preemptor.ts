// SPDX-License-Identifier: MPL-2.0
// Preemption: frees capacity for an allocation that fits nowhere by evicting allocations of lower-priority jobs.

import type { Allocation, Job, Node } from '@serai/api';
import { allocResourcesTotal, findTaskGroup, isServerTerminal } from '#model';
import type { GroupFit } from '../place/fit.ts';
import { type Algorithm, fitScore, freeFraction } from '../place/fit-score.ts';
import type { Proposal, ProposalListener } from '../place/proposal.ts';
import { chooseEvictions, type Evictable } from './eviction-set.ts';
import type { EvictionTally } from './eviction-tally.ts';
import { type Shortage, shortageOn } from './shortage.ts';

/** Minimum difference in priority for one job to preempt another. */
export const minPriorityDelta = 10;

/** Added to the distance for each allocation over the migrate limit (`max_parallel`) of its group. */
const overLimitPenalty = 50;

/** Maximum number of choices recomputed per placement because their groups had further evictions. */
const staleChoicesMax = 16;

/** Score of a preemption: half at this net priority, and how fast it falls. */
const scoreOrigin = 2048;
const scoreRate = 0.0048;

/** The allocations to preempt on one node to make room for a placement. */
export interface Eviction {
  readonly row: number;
  readonly evict: readonly Allocation[];
  /** between 0 and 1, for the metrics of the placement: the less important the evicted, the higher */
  readonly score: number;
}

interface Choice extends Eviction {
  readonly highest: number;
  readonly fitScore: number;
  /** the tally's word on the evicted when they were chosen */
  readonly tallied: number;
}

interface Candidate extends Evictable {
  readonly alloc: Allocation;
}

/**
 * What the scheduler needs to choose allocations to preempt for a task group: its job and resource needs, the planned
 * node usage, the scoring algorithm and the preemptions so far.
 */
export interface PreemptorOptions {
  readonly job: Job;
  readonly fit: GroupFit;
  readonly proposal: Proposal;
  readonly algorithm: Algorithm;
  /** shared by all groups of the plan */
  readonly tally: EvictionTally;
}

/** Chooses the node and the lower-priority allocations to preempt for a group's placement. */
export class Preemptor implements ProposalListener {
  readonly #options: PreemptorOptions;
  /** null: no eviction makes room there */
  readonly #choices = new Map<number, Choice | null>();

  constructor(options: PreemptorOptions) {
    this.#options = options;
    options.proposal.listen(this);
  }

  changed(row: number): void {
    this.#choices.delete(row);
  }

  /**
   * Returns the best eviction among these rows: lowest priority first, then fewest allocations, then the best fit
   * afterward.
   */
  best(rows: Iterable<number>, accept?: (node: Node) => string | undefined): Eviction | undefined {
    const { fleet } = this.#options.proposal;
    const accepted = (row: number): boolean => {
      const node = fleet.rows[row]?.node;
      return node !== undefined && accept?.(node) === undefined;
    };
    const open = accept ? [...rows].filter(accepted) : [...rows];
    let best = this.#bestOf(open);
    // groups may have lost more since it was chosen: only the best is looked at again, and may then be another
    for (let i = 0; best && i < staleChoicesMax && this.#isStale(best); i++) {
      this.#choices.delete(best.row);
      best = this.#bestOf(open);
    }
    return best;
  }

  on(row: number): Eviction | undefined {
    const known = this.#choices.get(row);
    if (known && this.#isStale(known)) this.#choices.delete(row);
    return this.#choiceOn(row) ?? undefined;
  }

  #bestOf(rows: readonly number[]): Choice | undefined {
    let best: Choice | undefined;
    for (const row of rows) {
      const choice = this.#choiceOn(row);
      if (choice && (!best || this.#isBetter(choice, best))) best = choice;
    }
    return best;
  }

  #isStale(choice: Choice): boolean {
    return choice.tallied !== this.#options.tally.of(choice.evict);
  }

  #choiceOn(row: number): Choice | null {
    const known = this.#choices.get(row);
    if (known !== undefined) return known;
    const choice = this.#choose(row);
    this.#choices.set(row, choice);
    return choice;
  }

  #choose(row: number): Choice | null {
    const { fit, proposal, tally } = this.#options;
    const candidates = proposal.allocsOf(row).filter((alloc) => this.#mayGo(alloc));
    if (candidates.length === 0) return null;
    const shortage = shortageOn(row, { fit, proposal });
    if (!shortage || this.#comesFree(row, shortage)) return null;
    const chosen = chooseEvictions({
      missing: shortage.missing,
      required: shortage.holders,
      evictable: candidates.map(
        (alloc): Candidate => ({
          id: alloc.ID,
          alloc,
          priority: alloc.Job?.Priority ?? 0,
          gives: shortage.givesOf(alloc),
          penalty: penaltyOf(alloc, tally),
        }),
      ),
    });
    if (!chosen || chosen.length === 0) return null;
    const evict = chosen.map((item) => item.alloc);
    const priorities = chosen.map((item) => item.priority);
    return {
      row,
      evict,
      score: preemptionScore(priorities),
      highest: Math.max(...priorities),
      fitScore: this.#fitScoreWithout(row, evict),
      tallied: tally.of(evict),
    };
  }

  /** Whether the allocations that are already stopping on a node free enough, so that no eviction is needed. */
  #comesFree(row: number, shortage: Shortage): boolean {
    const ending = this.#options.proposal.allocsOf(row).filter(isServerTerminal).map(shortage.givesOf);
    if (ending.length === 0) return false;
    return shortage.missing.every((amount, i) => {
      return ending.reduce((left, gives) => left - (gives[i] ?? 0), amount) <= 0;
    });
  }

  #mayGo(alloc: Allocation): boolean {
    const { job } = this.#options;
    if (!alloc.Job || isServerTerminal(alloc)) return false;
    if (alloc.JobID === job.ID && alloc.Namespace === job.Namespace) return false;
    // Only system jobs preempt by default. For the other types, an operator has chosen to trust priorities.
    if (job.ConfinedAs && job.Type === 'system' && alloc.Namespace !== job.Namespace) return false;
    return job.Priority - alloc.Job.Priority >= minPriorityDelta;
  }

  #fitScoreWithout(row: number, evicted: readonly Allocation[]): number {
    const { fit, proposal, algorithm } = this.#options;
    const { fleet } = proposal;
    let cpu = (proposal.cpuUsed[row] ?? 0) + fit.cpuOn(row);
    let memory = (proposal.memoryUsed[row] ?? 0) + fit.memory;
    for (const alloc of evicted) {
      const total = allocResourcesTotal(alloc);
      cpu -= total.cpuShares;
      memory -= total.memoryMb;
    }
    return fitScore(
      algorithm,
      freeFraction(cpu, fleet.cpuTotal[row] ?? 0),
      freeFraction(memory, fleet.memoryTotal[row] ?? 0),
    );
  }

  #isBetter(a: Choice, b: Choice): boolean {
    if (a.highest !== b.highest) return a.highest < b.highest;
    if (a.evict.length !== b.evict.length) return a.evict.length < b.evict.length;
    if (a.fitScore !== b.fitScore) return a.fitScore > b.fitScore;
    const { rows, idHash } = this.#options.proposal.fleet;
    const order = (idHash[a.row] ?? 0) - (idHash[b.row] ?? 0);
    return order === 0 ? (rows[a.row]?.node.ID ?? '') < (rows[b.row]?.node.ID ?? '') : order < 0;
  }
}

/** A group that lost as many in this plan as may move at a time should not lose more. */
function penaltyOf(alloc: Allocation, tally: EvictionTally): number {
  const limit = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Migrate?.MaxParallel ?? 0;
  const lost = tally.of([alloc]);
  return limit > 0 && lost + 1 > limit ? (lost + 1 - limit) * overLimitPenalty : 0;
}

/** Falls as the evicted matter more: their highest priority, and their number. */
function preemptionScore(priorities: readonly number[]): number {
  const highest = Math.max(...priorities);
  const sum = priorities.reduce((total, priority) => total + priority, 0);
  const net = highest + (highest > 0 ? sum / highest : 0);
  return 1 / (1 + Math.exp(scoreRate * (net - scoreOrigin)));
}
