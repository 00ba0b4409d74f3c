// SPDX-License-Identifier: MPL-2.0
// Joins a service's instances with their nodes and checks. The result is built once per change of the service, so that
// thousands of blocking queries share one object.

import type { CatalogCheck, CatalogInstance } from '@serai/api';
import { catalogKey, catalogNodeKey, type StateReader } from '#state';

/** Maximum number of filtered instance lists (by tag or health) cached per service. Further ones are rebuilt. */
const maxSelections = 32;

interface CachedInstances {
  readonly all: readonly CatalogInstance[];
  readonly selections: Map<string, readonly CatalogInstance[]>;
}

/** Filters a service's instances by tags and health. */
export interface InstanceFilter {
  readonly tags: readonly string[];
  readonly passing: boolean;
}

/** Keyed by the service's index row, which each change replaces. */
const kept = new WeakMap<object, CachedInstances>();

/** Returns a catalog service's instances with their nodes and checks. The result is cached until the service changes. */
export function instancesOf(
  state: StateReader,
  name: string,
  selection: InstanceFilter,
): readonly CatalogInstance[] {
  const index = state.get('serviceIndexes', name.toLowerCase());
  if (!index) return nothing;
  let found = kept.get(index);
  if (!found) {
    found = { all: instancesIn(state, 'name', name), selections: new Map() };
    kept.set(index, found);
  }
  if (selection.tags.length === 0 && !selection.passing) return found.all;
  const key = JSON.stringify([selection.passing, ...selection.tags]);
  const known = found.selections.get(key);
  if (known) return known;
  const selected = select(found.all, selection);
  if (found.selections.size < maxSelections) found.selections.set(key, selected);
  return selected;
}

const nothing: readonly CatalogInstance[] = Object.freeze([]);

/** Returns a service's mesh-capable instances: its proxies and its Connect-native instances. */
export function instancesInMesh(
  state: StateReader,
  name: string,
  selection: InstanceFilter,
): readonly CatalogInstance[] {
  return select(instancesIn(state, 'mesh', name), selection);
}

function instancesIn(state: StateReader, index: 'name' | 'mesh', name: string): readonly CatalogInstance[] {
  return state.byIndex('catalogServices', index, name.toLowerCase()).flatMap(({ Node, Service }) => {
    const node = state.get('catalogNodes', catalogNodeKey(Node))?.Node;
    if (!node) return [];
    const ofNode = state.byIndex('catalogChecks', 'instance', catalogKey(Node, ''));
    const own = state.byIndex('catalogChecks', 'instance', catalogKey(Node, Service.ID));
    return [{ Node: node, Service, Checks: [...ofNode, ...own] }];
  });
}

/** Tags are compared without regard to case. */
function select(
  all: readonly CatalogInstance[],
  { tags, passing }: InstanceFilter,
): readonly CatalogInstance[] {
  const wanted = tags.map((tag) => tag.toLowerCase());
  return all.filter(({ Service, Checks }) => {
    const own = wanted.length > 0 ? (Service.Tags ?? []).map((tag) => tag.toLowerCase()) : [];
    return wanted.every((tag) => own.includes(tag)) && (!passing || (Checks ?? []).every(isPassing));
  });
}

const isPassing = ({ Status }: CatalogCheck): boolean => Status === 'passing';
