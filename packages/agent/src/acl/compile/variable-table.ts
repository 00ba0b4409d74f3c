// SPDX-License-Identifier: MPL-2.0
// Finds the one ACL rule that applies to a variable. These patterns have two parts: namespace and path.

import { type AclEntry, mostSpecificFirst } from './entry.ts';

/**
 * Maximum number of namespaces per identity whose variable ACL rules are cached. When the cache is full, it is cleared.
 */
const maxCachedNamespaces = 200;

/** The rules that may apply within one namespace. */
interface NamespaceRules {
  /** By path; namespace and path are both exact. */
  readonly exact: ReadonlyMap<string, AclEntry>;
  readonly globs: readonly AclEntry[];
}

/** Looks up the most specific ACL rule for a variable's namespace and path. */
export class VariableTable {
  readonly entries: readonly AclEntry[];
  readonly #cache = new Map<string, NamespaceRules>();

  constructor(entries: readonly AclEntry[]) {
    this.entries = [...entries].sort(mostSpecificFirst);
  }

  find(namespace: string, path: string): AclEntry | undefined {
    if (this.entries.length === 0) return undefined;
    const rules = this.#rulesOf(namespace);
    return rules.exact.get(path) ?? rules.globs.find((each) => each.path.matches(path));
  }

  /** Returns all rules that may apply in a namespace. */
  within(namespace: string): readonly AclEntry[] {
    const { exact, globs } = this.#rulesOf(namespace);
    return [...exact.values(), ...globs];
  }

  #rulesOf(namespace: string): NamespaceRules {
    const known = this.#cache.get(namespace);
    if (known) return known;
    const matching = this.entries.filter((each) => each.name.matches(namespace));
    const rules: NamespaceRules = {
      exact: new Map(matching.filter((each) => each.exact).map((each) => [each.path.text, each])),
      globs: matching.filter((each) => !each.exact),
    };
    if (this.#cache.size >= maxCachedNamespaces) this.#cache.clear();
    this.#cache.set(namespace, rules);
    return rules;
  }
}
