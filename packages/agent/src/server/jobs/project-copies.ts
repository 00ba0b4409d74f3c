// SPDX-License-Identifier: MPL-2.0
// The copies of a project's values that setting a name doesn't reach: in other lines of .env, and in mounted env files.

import type { Job, ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import { bindingsOf, isMountedFileItem } from '#model';
import type { ProjectValues } from './project-values.ts';

type Copies = ProjectValues['copies'];

const setValue = ({ nameEdits, stored }: ProjectValues, name: string): string | undefined =>
  stored.get(nameEdits.findLast(({ Name }) => Name === name)?.Key ?? '');

/** Returns what holds the `present` value of a name. A variable that was set by itself may no longer do so. */
export function holdersOf(name: string, values: ProjectValues, present = ''): string[] {
  const holdsIt = (holder: string): boolean => setValue(values, holder)?.includes(present) ?? true;
  return values.copies.flatMap(([holder, each]) => (each === name && holdsIt(holder) ? holder : []));
}

/** @throws AppError `conflict` if `holder`, a variable or env file, embeds another `text` for `name` than `env set` gave it */
export function checkCopy([holder, name]: Copies[number], values: ProjectValues, text?: string): void {
  // A holder that was set itself overrides what it embeds.
  if ((setValue(values, name) ?? text) === text || setValue(values, holder) !== undefined) return;
  throw new AppError(
    'conflict',
    `${name} was set in the cluster, but ${isMountedFileItem(holder) ? 'a mounted env file' : holder} would have another value of it: put the cluster's value in place of yours, and release your files`,
  );
}

/**
 * Returns a release's copies: pairs of a holder (a variable or mounted env file) and a name whose value it embeds. Those of
 * holders in the release's files (`items`) are checked against `env set`. Those of other holders in use are kept.
 */
export function releasedCopies(
  job: Job,
  items: ReadonlyMap<string, string>,
  values: ProjectValues,
  { Copies: given, Values, UsedNames, FixedVariables: fixed }: ReleaseOptions,
): Copies {
  const bound = bindingsOf(job);
  const live = new Set([...bound.keys(), ...values.textsIn(bound.values()).keys(), ...(fixed ?? [])]);
  const names = Object.keys(Values ?? {}).filter((name) => UsedNames?.includes(name) ?? true);
  const renewed = new Set([...items.keys(), ...names]);

  const copies = values.copies.filter(([holder]) => live.has(holder) && !renewed.has(holder));
  for (const holder of renewed.intersection(live))
    for (const [name, text] of Object.entries(given?.[holder] ?? {})) {
      checkCopy([holder, name], values, text);
      copies.push([holder, name]);
    }
  return copies;
}
