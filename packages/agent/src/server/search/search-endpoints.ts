// SPDX-License-Identifier: MPL-2.0
// Search.*: finding objects by id or by name.

import { Search_FuzzySearch, Search_PrefixSearch } from '@serai/api';
import { AppError } from '#base';
import type { TableName } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import type { SearchEndpointContext } from './context.ts';
import { fuzzySearch } from './fuzzy-search.ts';
import { prefixMatches } from './prefix-search.ts';
import { parseSearchContexts, type SearchContext } from './search-contexts.ts';
import { searchableContexts, searchFilterFor } from './visibility.ts';

/** Maximum length of a search term, in characters. Longer ones get a 400. */
const maxSearchText = 512;

/** Returns the RPC endpoints for prefix and fuzzy search. */
export function searchEndpoints(context: SearchEndpointContext): readonly Endpoint[] {
  return [
    endpoint(Search_PrefixSearch, (args, { guard }) => byPrefix(context, args, guard)),
    endpoint(Search_FuzzySearch, (args, { guard }) => byText(context, args, guard)),
  ];
}

const tableOf: Readonly<Record<SearchContext, TableName>> = {
  allocs: 'allocs',
  jobs: 'jobs',
  nodes: 'nodes',
  node_pools: 'nodePools',
  evals: 'evals',
  deployment: 'deployments',
  scaling_policy: 'scalingPolicies',
  namespaces: 'namespaces',
  quotas: 'quotaSpecs',
  vars: 'variables',
};

function byPrefix(
  context: SearchEndpointContext,
  args: Args<typeof Search_PrefixSearch>,
  guard: AccessGuard,
): Reply<typeof Search_PrefixSearch> {
  const state = context.store.snapshot();
  const contexts = searchableContexts(guard, parseSearchContexts(args.Context), state);
  checkLength(args.Prefix);
  const matches: Record<string, readonly string[] | null> = {};
  const truncations: Record<string, boolean> = {};
  const namespace = namespaceOf(args);
  const wanted = { prefix: args.Prefix, namespace, visible: searchFilterFor(guard, namespace) };
  for (const each of contexts) {
    const { ids, truncated } = prefixMatches(state, each, wanted);
    matches[each] = ids.length > 0 ? ids : null;
    truncations[each] = truncated;
  }
  const index = state.tableIndex(...contexts.map((each) => tableOf[each]));
  return { Matches: matches, Truncations: truncations, ...queryMetaAt(index) };
}

function byText(
  context: SearchEndpointContext,
  args: Args<typeof Search_FuzzySearch>,
  guard: AccessGuard,
): Reply<typeof Search_FuzzySearch> {
  const state = context.store.snapshot();
  const contexts = searchableContexts(guard, parseSearchContexts(args.Context), state);
  const { search } = context.options;
  if (!search.fuzzyEnabled) throw new AppError('internal', 'fuzzy search is not enabled');
  checkLength(args.Text);
  const { length } = args.Text;
  if (length < search.minTermLength) {
    throw new AppError(
      'internal',
      `fuzzy search query must be at least ${search.minTermLength} characters, got ${length}`,
    );
  }
  const namespace = namespaceOf(args);
  const { matches, truncations } = fuzzySearch(
    state,
    { contexts, text: args.Text, namespace, visible: searchFilterFor(guard, namespace) },
    search,
  );
  const index = state.tableIndex(...contexts.map((each) => tableOf[each]));
  return { Matches: matches, Truncations: truncations, ...queryMetaAt(index) };
}

function checkLength(text: string): void {
  if (text.length > maxSearchText)
    throw new AppError(
      'invalid',
      `the search term is too long: ${text.length} characters (the limit is ${maxSearchText})`,
    );
}
