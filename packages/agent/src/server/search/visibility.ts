// SPDX-License-Identifier: MPL-2.0
// Search permissions: a search only finds objects that the caller could list.

import { allOf, anyOf, type Requirement } from '@serai/api';
import type { StateReader } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { SearchContext } from './search-contexts.ts';

/**
 * A cluster object that prefix or fuzzy search may return, with the fields that decide whether the caller may see it.
 */
export interface SearchObject {
  readonly id: string;
  /** Undefined for objects without a namespace. */
  readonly namespace?: string;
}

/** A predicate that decides whether a cluster object may appear in the results of a prefix or fuzzy search. */
export type SearchFilter = (context: SearchContext, object: SearchObject) => boolean;

const readJobs = allOf('list-jobs', 'read-job');

const needs: Readonly<Record<SearchContext, Requirement>> = {
  allocs: 'read-job',
  jobs: readJobs,
  nodes: 'node:read',
  // These are checked per object.
  node_pools: 'none',
  namespaces: 'none',
  vars: 'none',
  quotas: 'quota:read',
  evals: 'read-job',
  deployment: 'read-job',
  scaling_policy: anyOf('list-scaling-policies', readJobs),
};

/**
 * Returns the kinds of objects (search contexts) that the caller may search.
 * @throws AppError `denied` if there are none
 */
export function searchableContexts(
  guard: AccessGuard,
  contexts: readonly SearchContext[],
  state: StateReader,
): readonly SearchContext[] {
  // Checked first, because a search in a context without objects, such as `volumes`, checks nothing else.
  const isManagement = guard.allows({ on: 'management' });
  const sees = searchFilterFor(guard, '*');
  const allowed = contexts.filter((context) => {
    if (context === 'node_pools') return some(state.nodePools(), ({ Name: id }) => sees(context, { id }));
    if (context === 'namespaces') return some(state.namespaces(), ({ Name: id }) => sees(context, { id }));
    if (context === 'vars') {
      // A management token may search even if there are no variables.
      if (isManagement) return true;
      return some(state.list('variables'), ({ Namespace: namespace, Path: id }) =>
        sees(context, { id, namespace }),
      );
    }
    return guard.has(needs[context]);
  });
  const [first] = contexts;
  if (allowed.length === 0 && first) guard.demand({ on: 'management' });
  return allowed;
}

function some<T>(items: Iterable<T>, is: (item: T) => boolean): boolean {
  for (const item of items) if (is(item)) return true;
  return false;
}

/** Creates a search filter by namespace only, ignoring permissions. `*` matches all. */
export const inNamespace =
  (wanted: string): SearchFilter =>
  (_context, { namespace }) =>
    namespace === undefined || wanted === '*' || namespace === wanted;

/** Creates a search filter for what the caller may see in a namespace, or in all of them with `*`. */
export function searchFilterFor(guard: AccessGuard, wanted: string): SearchFilter {
  const ofNamespace = inNamespace(wanted);
  const known = new Map<string, boolean>();
  return (context, object) => {
    const { id, namespace } = object;
    if (context === 'node_pools') return guard.allows({ on: 'node-pool', name: id, capability: 'read' });
    if (context === 'namespaces') return guard.allows({ on: 'any-of-namespace', namespace: id });
    if (context === 'vars') {
      const place = { namespace: namespace ?? '', path: id };
      return ofNamespace(context, object) && guard.allows({ on: 'variable', ...place, capability: 'list' });
    }
    if (namespace === undefined || wanted !== '*') return ofNamespace(context, object);
    const key = `${context}/${namespace}`;
    let visible = known.get(key);
    if (visible === undefined) {
      visible = guard.has(needs[context], namespace);
      known.set(key, visible);
    }
    return visible;
  };
}
