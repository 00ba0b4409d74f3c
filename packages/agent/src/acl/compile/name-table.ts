// SPDX-License-Identifier: MPL-2.0
// Finds the one ACL pattern that applies to a name: the exact match, or else the most specific one. Patterns are never
// combined.

import { type Entry, nearestFirst } from './entry.ts';

/** Maximum number of names per identity whose matching ACL pattern is cached. When the cache is full, it is cleared. */
const maxNamesRemembered = 1000;

/** Looks up the most specific ACL rule for the name of a namespace, node pool or host volume. */
export class NameTable {
  readonly entries: readonly Entry[];
  readonly #exact = new Map<string, Entry>();
  readonly #globs: readonly Entry[];
  readonly #remembered = new Map<string, Entry | undefined>();

  constructor(entries: readonly Entry[]) {
    this.entries = entries;
    for (const entry of entries) if (entry.exact) this.#exact.set(entry.name.text, entry);
    this.#globs = entries.filter((each) => !each.exact).sort(nearestFirst);
  }

  find(name: string): Entry | undefined {
    const exact = this.#exact.get(name);
    if (exact || this.#globs.length === 0) return exact;
    if (this.#remembered.has(name)) return this.#remembered.get(name);
    const found = this.#globs.find((each) => each.name.matches(name));
    if (this.#remembered.size >= maxNamesRemembered) this.#remembered.clear();
    this.#remembered.set(name, found);
    return found;
  }
}
