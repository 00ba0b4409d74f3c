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
  /** The globs with the most specific path first. Empty if none of them denies. */
  readonly byPath: readonly AclEntry[];
}

/** Looks up the most specific ACL rule for a variable's namespace and path. */
export class VariableTable {
  readonly entries: readonly AclEntry[];
  readonly #cache = new Map<string, NamespaceRules>();

  constructor(entries: readonly AclEntry[]) {
    this.entries = [...entries].sort(mostSpecificFirst);
  }

  /** A long namespace name doesn't let a grant override the denial of a more specific path, as it does in Nomad. */
  find(namespace: string, path: string): AclEntry | undefined {
    if (this.entries.length === 0) return undefined;
    const rules = this.#rulesOf(namespace);
    const matches = (each: AclEntry): boolean => each.path.matches(path);
    const closest = rules.exact.get(path) ?? rules.globs.find(matches);
    if (!closest || closest.denied) return closest;
    const narrowest = rules.byPath.find(matches);
    return narrowest?.denied && narrowest.path.literals > closest.path.literals ? narrowest : closest;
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
    const globs = matching.filter((each) => !each.exact);
    const rules: NamespaceRules = {
      exact: new Map(matching.filter((each) => each.exact).map((each) => [each.path.text, each])),
      globs,
      byPath: globs.some(({ denied }) => denied)
        ? globs.toSorted((a, b) => b.path.literals - a.path.literals)
        : [],
    };
    if (this.#cache.size >= maxCachedNamespaces) this.#cache.clear();
    this.#cache.set(namespace, rules);
    return rules;
  }
}
