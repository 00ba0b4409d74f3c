// SPDX-License-Identifier: MPL-2.0
// Instances of a service with their nodes and checks. Put together once for each change of the service: thousands of readers
// that wake up at one index get the same object.

import type { CatalogCheck, CatalogInstance } from '@serai/api';
import { catalogKey, catalogNodeKey, type StateReader } from '#state';

/** Selections of one service that are kept beside the whole: by tag, passing alone. */
const maxSelections = 32;

interface Kept {
  readonly all: readonly CatalogInstance[];
  readonly selections: Map<string, readonly CatalogInstance[]>;
}

export interface Selection {
  readonly tags: readonly string[];
  readonly passing: boolean;
}

/** By the row that each change of the service replaces. */
const kept = new WeakMap<object, Kept>();

export function instancesOf(
  state: StateReader,
  name: string,
  selection: Selection,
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

/** Those that a mesh can reach: proxies of the service, and instances that need none. */
export function instancesInMesh(
  state: StateReader,
  name: string,
  selection: Selection,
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
function select(all: readonly CatalogInstance[], { tags, passing }: Selection): readonly CatalogInstance[] {
  const wanted = tags.map((tag) => tag.toLowerCase());
  return all.filter(({ Service, Checks }) => {
    const own = wanted.length > 0 ? (Service.Tags ?? []).map((tag) => tag.toLowerCase()) : [];
    return wanted.every((tag) => own.includes(tag)) && (!passing || (Checks ?? []).every(isPassing));
  });
}

const isPassing = ({ Status }: CatalogCheck): boolean => Status === 'passing';
