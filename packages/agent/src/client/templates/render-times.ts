// SPDX-License-Identifier: MPL-2.0
// Debounces template rendering: a template renders after a quiet period without changes, or at the latest after a
// maximum wait. No I/O.

import type { WaitSettings } from './settings.ts';

interface Pending {
  changes: number;
  /** Monotonic time. */
  quietMs: number;
  readonly latestMs: number;
}

/** Decides when each of a task's changed templates is due for rendering, according to its `wait` settings. */
export class RenderTimes {
  readonly #waits: ReadonlyMap<string, WaitSettings>;
  readonly #pending = new Map<string, Pending>();

  constructor(waits: ReadonlyMap<string, WaitSettings>) {
    this.#waits = waits;
  }

  /** Returns the due templates and the next due time. `dirty` maps each template to its number of data changes. */
  due(
    dirty: ReadonlyMap<string, number>,
    nowMs: number,
  ): { readonly names: ReadonlySet<string>; readonly nextMs: number | undefined } {
    const names = new Set<string>();
    let nextMs: number | undefined;
    for (const name of this.#pending.keys()) if (!dirty.has(name)) this.#pending.delete(name);
    for (const [name, changes] of dirty) {
      const { minMs, maxMs } = this.#waits.get(name) ?? { minMs: 0, maxMs: 0 };
      const known = this.#pending.get(name);
      const pending = known ?? { changes, quietMs: nowMs + minMs, latestMs: nowMs + Math.max(minMs, maxMs) };
      if (known && known.changes !== changes) Object.assign(known, { changes, quietMs: nowMs + minMs });
      const atMs = Math.min(pending.quietMs, pending.latestMs);
      if (atMs <= nowMs) {
        names.add(name);
        // Later changes start a new wait. Otherwise constantly changing data would notify the task at every change.
        this.#pending.delete(name);
        continue;
      }
      this.#pending.set(name, pending);
      nextMs = Math.min(nextMs ?? atMs, atMs);
    }
    return { names, nextMs };
  }
}
