// SPDX-License-Identifier: MPL-2.0
// Finds the one ACL pattern that applies to a name: the exact match, or else the most specific one. Patterns are never
// combined.

import { type AclEntry, mostSpecificFirst } from './entry.ts';

/** Maximum number of names per identity whose matching ACL pattern is cached. When the cache is full, it is cleared. */
const maxCachedNames = 1000;

/** Looks up the most specific ACL rule for the name of a namespace, node pool or host volume. */
export class NameTable {
  readonly entries: readonly AclEntry[];
  readonly #exact = new Map<string, AclEntry>();
  readonly #globs: readonly AclEntry[];
  readonly #cache = new Map<string, AclEntry | undefined>();

  constructor(entries: readonly AclEntry[]) {
    this.entries = entries;
    for (const entry of entries) if (entry.exact) this.#exact.set(entry.name.text, entry);
    this.#globs = entries.filter((each) => !each.exact).sort(mostSpecificFirst);
  }

  find(name: string): AclEntry | undefined {
    const exact = this.#exact.get(name);
    if (exact || this.#globs.length === 0) return exact;
    if (this.#cache.has(name)) return this.#cache.get(name);
    const found = this.#globs.find((each) => each.name.matches(name));
    if (this.#cache.size >= maxCachedNames) this.#cache.clear();
    this.#cache.set(name, found);
    return found;
  }
}
