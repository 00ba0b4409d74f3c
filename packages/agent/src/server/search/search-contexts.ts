// SPDX-License-Identifier: MPL-2.0
// Kinds of objects that can be searched.

import { AppError } from '#base';

/** The search context name that selects every kind of object. */
const allContexts = 'all';

/** The kinds of objects that can be searched, in search order. */
export const searchContexts = [
  'allocs',
  'jobs',
  'nodes',
  'node_pools',
  'evals',
  'deployment',
  'scaling_policy',
  'namespaces',
  'quotas',
  'vars',
] as const;

/** A kind of object that can be searched. */
export type SearchContext = (typeof searchContexts)[number];

/** Contexts that Nomad accepts and that return no results here. */
const emptyContexts: readonly string[] = ['plugins', 'volumes', 'recommendations'];

/** Parses a request's search context. '' and `all` select every context. */
export function parseSearchContexts(named: string): readonly SearchContext[] {
  if (named === '' || named === allContexts) return searchContexts;
  const known = searchContexts.find((context) => context === named);
  if (known) return [known];
  if (emptyContexts.includes(named)) return [];
  const list = [...searchContexts, ...emptyContexts].join(' ');
  throw new AppError(
    'invalid',
    `context must be one of [${list}] or 'all' for all contexts; got ${JSON.stringify(named.slice(0, 100))}`,
  );
}
