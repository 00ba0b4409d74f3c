// SPDX-License-Identifier: MPL-2.0
// Orders render requests: namespaces take turns, jobs take turns within a namespace, and a namespace runs one at a time.

/** Waiting items by job, in the order of their turns. */
type Jobs<T> = Map<string, Set<T>>;

interface Owned {
  readonly namespace: string;
  readonly job: string;
}

/**
 * A queue of template render requests that serves namespaces round-robin, and jobs round-robin within each. A namespace
 * runs one item at a time.
 */
export class FairQueue<T extends Owned> {
  /** In the order of their turns. */
  readonly #namespaces = new Map<string, Jobs<T>>();
  readonly #running = new Set<string>();

  /** Number of items that were taken and are not finished. */
  get running(): number {
    return this.#running.size;
  }

  add(item: T): void {
    const jobs = this.#namespaces.get(item.namespace) ?? new Map<string, Set<T>>();
    jobs.set(item.job, (jobs.get(item.job) ?? new Set<T>()).add(item));
    this.#namespaces.set(item.namespace, jobs);
  }

  /** Removes an item if it is still waiting. */
  remove(item: T): void {
    const jobs = this.#namespaces.get(item.namespace);
    const items = jobs?.get(item.job);
    items?.delete(item);
    if (items?.size === 0) jobs?.delete(item.job);
    if (jobs?.size === 0) this.#namespaces.delete(item.namespace);
  }

  /** Returns the next item that may run. The caller must pass it to `finish`. */
  take(): T | undefined {
    for (const [namespace, jobs] of this.#namespaces) {
      const [items = []] = jobs.values();
      const [item] = items;
      if (!item || this.#running.has(namespace)) continue;
      this.remove(item);
      this.#running.add(namespace);
      return item;
    }
    return undefined;
  }

  /** Moves the item's namespace and job behind all that are waiting now. */
  finish({ namespace, job }: T): void {
    this.#running.delete(namespace);
    const jobs = this.#namespaces.get(namespace);
    if (!jobs) return;
    moveToEnd(jobs, job);
    moveToEnd(this.#namespaces, namespace);
  }
}

function moveToEnd<V>(map: Map<string, V>, key: string): void {
  const value = map.get(key);
  if (value === undefined) return;
  map.delete(key);
  map.set(key, value);
}
