// SPDX-License-Identifier: MPL-2.0
// Prefix search by ID.

import type { StateReader } from '#state';
import type { SearchContext } from './search-contexts.ts';
import type { SearchFilter, SearchObject } from './visibility.ts';

/** Maximum number of IDs per kind of object in a prefix search. Beyond it the result is marked as truncated. */
export const maxPrefixMatches = 20;
/** Maximum number of rows per context that a prefix search scans, including those that the caller may not see. */
const maxPrefixRows = 50_000;

/** The IDs that a prefix search found in one context. */
interface PrefixMatches {
  readonly ids: readonly string[];
  readonly truncated: boolean;
}

/** The prefix and scope of a prefix search. */
interface PrefixQuery {
  readonly prefix: string;
  /** `*` for all */
  readonly namespace: string;
  readonly visible: SearchFilter;
}

/** Finds the objects of one kind (search context) that the caller may see and whose IDs start with the prefix. */
export function prefixMatches(
  state: StateReader,
  context: SearchContext,
  wanted: PrefixQuery,
): PrefixMatches {
  const ids: string[] = [];
  let rows = 0;
  for (const candidate of candidates(state, context, wanted)) {
    rows += 1;
    if (rows > maxPrefixRows) return { ids, truncated: true };
    if (!wanted.visible(context, candidate)) continue;
    if (ids.length === maxPrefixMatches) return { ids, truncated: true };
    ids.push(candidate.id);
  }
  return { ids, truncated: false };
}

function* candidates(
  state: StateReader,
  context: SearchContext,
  wanted: PrefixQuery,
): Generator<SearchObject> {
  const { prefix } = wanted;
  switch (context) {
    case 'allocs':
      for (const { ID: id, Namespace: namespace } of state.allocOutlinesByPrefix(prefix))
        yield { id, namespace };
      return;
    case 'evals':
      for (const { ID: id, Namespace: namespace } of state.evalsByPrefix(prefix)) yield { id, namespace };
      return;
    case 'deployment':
      for (const { ID: id, Namespace: namespace } of state.deploymentsByPrefix(prefix))
        yield { id, namespace };
      return;
    case 'jobs': {
      const { namespace } = wanted;
      for (const job of state.jobs(namespace === '*' ? { prefix } : { namespace, prefix }))
        yield { id: job.ID, namespace: job.Namespace };
      return;
    }
    case 'scaling_policy':
      for (const { ID: id, Target } of state.scalingPolicies(prefix))
        yield { id, namespace: Target?.['Namespace'] ?? '' };
      return;
    case 'nodes':
      for (const { ID: id } of state.nodes(prefix)) yield { id };
      return;
    case 'node_pools':
      for (const { Name: id } of state.nodePools(prefix)) yield { id };
      return;
    case 'namespaces':
      for (const { Name: id } of state.namespaces(prefix)) yield { id };
      return;
    case 'vars':
      for (const { Namespace: namespace, Path: id } of state.list('variables'))
        if (id.startsWith(prefix)) yield { id, namespace };
      return;
    case 'quotas':
      for (const { Name: id } of state.list('quotaSpecs', { prefix })) yield { id };
      return;
  }
}
