// SPDX-License-Identifier: MPL-2.0
// Which allocations go when there are more than the group's count.

import type { Allocation } from '@serai/api';
import { allocIndex, clientStatus, isTerminal } from '#model';
import { byIndex } from './alloc-lists.ts';
import { AllocNames } from './alloc-names.ts';

/** A task group's desired count and current allocations, from which the scheduler chooses the excess ones to stop. */
export interface ExcessInput {
  readonly count: number;
  readonly jobId: string;
  readonly group: string;
  readonly untainted: readonly Allocation[];
  readonly migrate: readonly Allocation[];
  /** promoted ones: they take the place of those with the same name */
  readonly canaries: readonly Allocation[];
  readonly names: AllocNames;
  /**
   * Names from this index on go first. With surge, a failed or migrating allocation may stand for one that serves, and
   * a Compose service keeps containers only for the indexes below its count.
   */
  readonly firstRemovedIndex?: number | undefined;
}

/**
 * Chooses the allocations to stop when a task group has more than it needs. Those replaced by a promoted canary always
 * stop, and so do migrating duplicates. Any excess is then taken from permanently failed ones, migrating ones, duplicates of a name, and the highest
 * indexes, in that order.
 */
export function stopExcess(input: ExcessInput): Allocation[] {
  let excess = input.untainted.length + input.migrate.length - input.count;
  const stopped = new Set<Allocation>();
  const running = new Map(input.untainted.filter((a) => !isTerminal(a)).map((a) => [a.ID, a]));
  const take = (alloc: Allocation): void => {
    stopped.add(alloc);
    running.delete(alloc.ID);
    excess--;
  };
  for (const alloc of namesakes(input)) take(alloc);
  for (const alloc of duplicateMovers(input, stopped)) take(alloc);
  for (const alloc of removedOnes(input)) {
    if (excess <= 0 || stopped.has(alloc)) continue;
    take(alloc);
    input.names.free(alloc.Name);
  }
  for (const alloc of input.untainted.toSorted((a, b) => byIndex(b, a))) {
    if (excess <= 0 || alloc.ClientStatus !== clientStatus.failed || stopped.has(alloc)) continue;
    take(alloc);
    input.names.free(alloc.Name);
  }
  const migrate = input.migrate.filter((alloc) => !stopped.has(alloc));
  const moving = new AllocNames(input, migrate).highest(Math.max(0, excess));
  for (const alloc of migrate) {
    if (excess <= 0 || !moving.has(alloc.Name)) continue;
    take(alloc);
    input.names.free(alloc.Name);
  }
  for (const alloc of secondOnes(running.values())) if (excess > 0) take(alloc);
  const highest = excess > 0 ? input.names.highest(excess) : new Set<string>();
  for (const alloc of [...running.values()]) if (excess > 0 && highest.has(alloc.Name)) take(alloc);
  for (const alloc of [...running.values()].sort((a, b) => byIndex(b, a))) if (excess > 0) take(alloc);
  return [...stopped];
}

function removedOnes({ untainted, migrate, firstRemovedIndex: first }: ExcessInput): Allocation[] {
  if (first === undefined) return [];
  return [...untainted, ...migrate]
    .filter(({ Name }) => allocIndex(Name) >= first)
    .sort((a, b) => byIndex(b, a));
}

/**
 * Those that a promoted canary replaces: also one that failed and would be placed again, and one that would move. Also
 * each failed allocation whose name a migrating one has, since both would be replaced.
 */
function namesakes({ untainted, migrate, canaries }: ExcessInput): Allocation[] {
  const ids = new Set(canaries.map((alloc) => alloc.ID));
  const names = new Set(canaries.map((alloc) => alloc.Name));
  const counts = (alloc: Allocation): boolean =>
    !isTerminal(alloc) || alloc.ClientStatus === clientStatus.failed;
  const moving = new Set(migrate.filter((alloc) => !isTerminal(alloc)).map((alloc) => alloc.Name));
  return [...untainted, ...migrate].filter(
    (alloc) =>
      (names.has(alloc.Name) && !ids.has(alloc.ID) && counts(alloc)) ||
      (moving.has(alloc.Name) && alloc.ClientStatus === clientStatus.failed),
  );
}

/** Migrating allocations whose name another has. Moving them would leave two of that name, even below the count. */
function duplicateMovers(
  { untainted, migrate }: ExcessInput,
  stopped: ReadonlySet<Allocation>,
): Allocation[] {
  const stays = (alloc: Allocation): boolean => !stopped.has(alloc) && !isTerminal(alloc);
  return secondOnes(
    migrate.filter(stays),
    untainted.filter(stays).map(({ Name }) => Name),
  );
}

/** All but the one of each name that stays: the one that runs, or else the oldest. None with a `taken` name stays. */
function secondOnes(allocs: Iterable<Allocation>, taken: readonly string[] = []): Allocation[] {
  const rank = (alloc: Allocation): number => (alloc.ClientStatus === clientStatus.running ? 0 : 1);
  const seen = new Set(taken);
  return [...allocs]
    .sort((a, b) => rank(a) - rank(b) || a.CreateIndex - b.CreateIndex)
    .filter((alloc) => seen.size === seen.add(alloc.Name).size);
}
