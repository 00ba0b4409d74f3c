// SPDX-License-Identifier: MPL-2.0
// Compares what Serai and Nomad did with the same cases, and stores Nomad's results.

import { readFileSync, writeFileSync } from 'node:fs';

/** The parts of the comparison. Each has a file in `recorded/`. */
export const parts = ['tasks', 'events', 'validation', 'templates', 'artifacts', 'commands'] as const;
/** One part of the comparison. */
export type Part = (typeof parts)[number];

/** What was observed in one case, by name. The fact "message" helps with debugging, and is neither compared nor recorded. */
export type Facts = Readonly<Record<string, string>>;
/** The facts of all cases of a part, by case name. */
export type Observations = Readonly<Record<string, Facts>>;

/** One fact that differs. A fact that a product lacks is ''. */
export interface Difference {
  /** `<part>: <case>: <fact>` */
  readonly where: string;
  readonly nomad: string;
  readonly serai: string;
}

/** Returns the name of the baseline case that `name` is recorded relative to: `docker default` for `docker host`. */
const baselineOf = (name: string): string => `${name.split(' ')[0]} default`;

function changed(from: Facts, to: Facts): string[] {
  const keys = new Set([...Object.keys(from), ...Object.keys(to)]);
  return [...keys].filter((key) => (from[key] ?? '') !== (to[key] ?? '')).sort();
}

/** Lists the differences. One that a case only inherits from its baseline is listed once, for the baseline. */
export function differences(part: Part, nomad: Observations, serai: Observations): Difference[] {
  const names = new Set([...Object.keys(nomad), ...Object.keys(serai)]);
  return [...names].sort().flatMap((name) => {
    const theirs = nomad[name] ?? { failure: 'not recorded' };
    const ours = serai[name] ?? { failure: 'no such case' };
    const base = baselineOf(name);
    const isInherited = (key: string): boolean =>
      name !== base &&
      base in nomad &&
      nomad[base]?.[key] === theirs[key] &&
      serai[base]?.[key] === ours[key];
    const isBroken = 'failure' in theirs || 'failure' in ours;
    return (isBroken ? ['failure'] : changed(theirs, ours))
      .filter((key) => key !== 'message' && !isInherited(key))
      .map((key) => ({
        where: `${part}: ${name}: ${key}`,
        nomad: theirs[key] ?? '',
        serai: ours[key] ?? '',
      }));
  });
}

const recording = (part: Part): URL => new URL(`recorded/${part}.jsonl`, import.meta.url);

/** Stores Nomad's results, one case per line, with only the facts that differ from the case's baseline. */
export function record(part: Part, seen: Observations): void {
  const lines = Object.keys(seen)
    .sort()
    .map((name) => {
      const { message: _, ...facts } = seen[name] ?? {};
      const base = name === baselineOf(name) ? {} : (seen[baselineOf(name)] ?? {});
      return JSON.stringify([
        name,
        Object.fromEntries(changed(base, facts).map((key) => [key, facts[key] ?? ''])),
      ]);
    });
  writeFileSync(recording(part), `${lines.join('\n')}\n`);
}

/** Reads Nomad's stored results. */
export function recorded(part: Part): Observations {
  const lines = readFileSync(recording(part), 'utf8').trim().split('\n');
  const stored = new Map(lines.map((line) => JSON.parse(line) as [string, Facts]));
  return Object.fromEntries(
    [...stored].map(([name, facts]) => {
      const all = Object.entries({ ...stored.get(baselineOf(name)), ...facts });
      return [name, Object.fromEntries(all.filter(([, value]) => value !== ''))];
    }),
  );
}
