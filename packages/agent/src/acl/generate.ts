// SPDX-License-Identifier: MPL-2.0
// Generates the least-privilege policy for a set of recorded actions, with exact names, no wildcards and no
// coarse-grained `policy` values.

import { describeAction } from './action-text.ts';
import type { Action, Coarse } from './contract.ts';
import { formatCoarseBlock, formatNamedBlock, namespaceText } from './policy-text.ts';

/** An ACL action that a caller requested and was allowed, from which a least-privilege policy can be generated. */
export type UsedPermission = Action;

/** The `policy` values of a block without a label, strongest first. */
const levels = ['write', 'read', 'list'] as const;
const newWords = (): Set<string> => new Set();

class Used {
  readonly namespaces = new Map<
    string,
    { readonly words: Set<string>; readonly paths: Map<string, Set<string>> }
  >();
  readonly nodePools = new Map<string, Set<string>>();
  readonly hostVolumes = new Map<string, Set<string>>();
  readonly coarse = new Map<Coarse, Set<string>>();
  /** Actions on all namespaces or variables. Any matching grant satisfies them, so they are handled last. */
  readonly aboutAll: Action[] = [];
  management = false;

  add(action: UsedPermission): void {
    switch (action.on) {
      case 'namespace':
        if (action.namespace === '*') this.aboutAll.push(action);
        else this.#namespace(action.namespace).words.add(action.capability);
        return;
      case 'any-of-namespace':
        this.aboutAll.push(action);
        return;
      case 'variable':
        if (action.namespace === '*' || action.path === '*') this.aboutAll.push(action);
        else getOrAdd(this.#namespace(action.namespace).paths, action.path, newWords).add(action.capability);
        return;
      case 'node-pool':
        getOrAdd(this.nodePools, action.name, newWords).add(action.capability);
        return;
      case 'host-volume':
        getOrAdd(this.hostVolumes, action.name, newWords).add(action.capability);
        return;
      case 'management':
        this.management = true;
        return;
      default: {
        const word = action.access === 'list' && action.on !== 'plugin' ? 'read' : action.access;
        this.coarse.set(action.on, (this.coarse.get(action.on) ?? newWords()).add(word));
      }
    }
  }

  /** Adds a grant for a wildcard action unless an existing one satisfies it. */
  settle(action: Action): void {
    if (action.on === 'variable') {
      this.#settleVariable(action);
      return;
    }
    if (action.on !== 'namespace' && action.on !== 'any-of-namespace') return;
    const name = action.namespace;
    const rules = name === '*' ? [...this.namespaces.values()] : [this.#namespace(name)];
    const isEnough = rules.some(({ words, paths }) =>
      action.on === 'namespace' ? words.has(action.capability) : words.size + paths.size > 0,
    );
    if (!isEnough)
      this.#namespace(grantNamespace(name)).words.add(
        action.on === 'namespace' ? action.capability : 'list-jobs',
      );
  }

  #settleVariable(action: Extract<Action, { on: 'variable' }>): void {
    const rules =
      action.namespace === '*' ? [...this.namespaces.values()] : [this.#namespace(action.namespace)];
    const isEnough = rules.some(({ paths }) =>
      [...paths].some(
        ([path, words]) =>
          (action.path === '*' || path === '*' || path === action.path) &&
          grantsWord(words, action.capability),
      ),
    );
    if (isEnough) return;
    getOrAdd(this.#namespace(grantNamespace(action.namespace)).paths, action.path, newWords).add(
      action.capability,
    );
  }

  #namespace(name: string): { readonly words: Set<string>; readonly paths: Map<string, Set<string>> } {
    return getOrAdd(this.namespaces, name, () => ({ words: new Set(), paths: new Map() }));
  }
}

/** The namespace that receives the grant for an action on any namespace. */
const grantNamespace = (namespace: string): string => (namespace === '*' ? 'default' : namespace);

const grantsWord = (words: ReadonlySet<string>, word: string): boolean =>
  words.has(word) || (word === 'list' && words.has('read'));

/**
 * Generates the text of a least-privilege ACL policy that allows the given actions, regardless of their order, or '' if
 * there are none. Actions that need a management token are noted in a comment.
 */
export function generatePolicy(permissions: Iterable<UsedPermission>): string {
  const used = new Used();
  for (const each of permissions) used.add(each);
  // Narrower actions go first, since their grants may satisfy broader ones.
  const wildcardActions = used.aboutAll.map((action) => ({
    action,
    key: `${breadth(action)} ${describeAction(action)}`,
  }));
  for (const { action } of wildcardActions.sort((a, b) => (a.key < b.key ? -1 : 1))) used.settle(action);
  const blocks = [
    ...sorted(used.namespaces)
      .filter(([, { words, paths }]) => words.size + paths.size > 0)
      .map(([name, { words, paths }]) =>
        namespaceText({
          name,
          capabilities: [...words].sort(),
          variables: new Map(sorted(paths).map(([path, each]) => [path, shortest(each)])),
        }),
      ),
    ...sorted(used.nodePools).map(([name, words]) => formatNamedBlock('node_pool', name, [...words].sort())),
    ...sorted(used.hostVolumes).map(([name, words]) =>
      formatNamedBlock('host_volume', name, [...words].sort()),
    ),
    ...sorted(used.coarse).map(([on, words]) =>
      formatCoarseBlock(on, ...levels.filter((level) => words.has(level)), ...[...words].sort()),
    ),
  ];
  if (used.management)
    blocks.unshift('# Some of the recorded actions need a management token: no policy can allow them.\n');
  return blocks.join('\n');
}

function breadth(action: Action): number {
  const ofAny = 'namespace' in action && action.namespace === '*' ? 2 : 0;
  return (
    (action.on === 'any-of-namespace' ? 4 : 0) + ofAny + ('path' in action && action.path === '*' ? 1 : 0)
  );
}

/** Drops `list` if `read`, which implies it, is present. */
function shortest(words: ReadonlySet<string>): string[] {
  return [...words].filter((word) => word !== 'list' || !words.has('read')).sort();
}

function sorted<K extends string, V>(map: ReadonlyMap<K, V>): [K, V][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

function getOrAdd<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}
