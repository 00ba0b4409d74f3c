// SPDX-License-Identifier: MPL-2.0
// Compares command output with the actual state. Each function returns all differences.

import type { Place } from '../../stage/place.ts';
import type { AllocRow } from '../../stage/truth.ts';

/** Returns the names in the table rows that match a pattern. */
function named(table: string, row: RegExp): readonly string[] {
  return table
    .split('\n')
    .filter((line) => row.test(line))
    .flatMap((line) => /(?<=^|\s)[sc]\d(?=\.|\s)/.exec(line) ?? []);
}

function differ(what: string, told: readonly string[], is: readonly string[]): readonly string[] {
  const one = told.toSorted().join(' ');
  const other = is.toSorted().join(' ');
  return one === other ? [] : [`${what}: told "${one}", are "${other}"`];
}

/** Checks the output of `server members` or `operator raft list-peers`. */
export function membersDiffer(table: string, servers: readonly string[]): readonly string[] {
  return differ('servers', named(table, / (alive|leader|follower) /), servers);
}

/** Checks the output of `node status`. */
export function nodesDiffer(table: string, clients: readonly string[]): readonly string[] {
  return differ('ready clients', named(table, / ready\s*$/), clients);
}

/** Compares the rows of `/v1/allocations` with the processes on all machines. */
export function tasksDiffer(
  text: string,
  jobs: ReadonlyMap<string, number>,
  places: readonly Place[],
): readonly string[] {
  const rows = (JSON.parse(text) as readonly AllocRow[]).filter(
    ({ ClientStatus }) => ClientStatus === 'running',
  );
  const live = places.flatMap((place) =>
    place.tasks().map(({ alloc, pid }) => ({ alloc, pid, on: place.name })),
  );
  return [
    ...[...jobs].flatMap(([job, count]) => {
      const running = rows.filter(({ JobID }) => JobID === job).length;
      return running === count ? [] : [`${job}: ${running} run, ${count} were asked for`];
    }),
    ...rows.flatMap(({ ID, Name, NodeName }) => {
      const own = live.filter(({ alloc }) => alloc === ID);
      if (own.length === 1 && own[0]?.on === NodeName) return [];
      return [
        `${Name} ${ID} on ${NodeName}: processes on ${own.map(({ on }) => on).join(' ') || 'no machine'}`,
      ];
    }),
    ...live
      .filter(({ alloc }) => !rows.some(({ ID }) => ID === alloc))
      .map(({ alloc, pid, on }) => `process ${pid} on ${on} belongs to ${alloc}, which does not run`),
  ];
}
