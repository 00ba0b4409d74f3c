// SPDX-License-Identifier: MPL-2.0
// Search.*: finding objects by the beginning of their id, or by a part of their name.

import { readsShared } from '../permissions/access.ts';
import { bool, list, map, opt, type Static, str, struct } from '../schema.ts';
import { method, queryMeta, queryOptions } from './method.ts';

/**
 * Searches for objects by ID prefix, given in the standard Prefix option. Context is one of the keys of `Matches`, or
 * `all`.
 */
export const Search_PrefixSearch = method('Search.PrefixSearch', readsShared('by_kind', 'list'), {
  request: struct('SearchRequest', { Context: str, ...queryOptions }),
  reply: struct('SearchResponse', { Matches: map(list(str)), Truncations: map(bool), ...queryMeta }),
});

/** One result of a fuzzy search. ID is the name that matched, and Scope lists its ancestors from the namespace down. */
export const FuzzyMatch = struct('FuzzyMatch', { ID: str, Scope: opt(list(str)) });
export interface FuzzyMatch extends Static<typeof FuzzyMatch> {}

/** RPC that searches for jobs, nodes, allocations and other cluster objects by a part of their name. */
export const Search_FuzzySearch = method('Search.FuzzySearch', readsShared('by_kind', 'list'), {
  request: struct('FuzzySearchRequest', { Text: str, Context: str, ...queryOptions }),
  reply: struct('FuzzySearchResponse', {
    Matches: map(list(FuzzyMatch)),
    Truncations: map(bool),
    ...queryMeta,
  }),
});
