// SPDX-License-Identifier: MPL-2.0
// Keeps table rows from moving while the pointer or the focus is on them.

/**
 * The rows of a web UI table whose order is frozen while the user points at it, with the number of additions, removals
 * and moves not shown yet.
 */
export interface StableRows<T> {
  readonly rows: readonly T[];
  /** Number of additions, removals and moves that are not shown yet. */
  readonly held: number;
}

/**
 * Refreshes the displayed rows of a web UI table (`shown`) from `newest` without reordering them, so that they don't
 * move under the pointer. Removed rows stay visible and new rows are deferred.
 */
export function holdOrder<T>(
  shown: readonly T[],
  newest: readonly T[],
  keyOf: (row: T) => string,
): StableRows<T> {
  const fresh = new Map(newest.map((row) => [keyOf(row), row]));
  const rows = shown.map((row) => fresh.get(keyOf(row)) ?? row);
  const known = new Set(shown.map(keyOf));
  const removed = rows.filter((row) => !fresh.has(keyOf(row))).length;
  const added = newest.filter((row) => !known.has(keyOf(row))).length;
  const left = newest.filter((row) => known.has(keyOf(row))).map(keyOf);
  const order = shown.map(keyOf).filter((key) => fresh.has(key));
  const moved = order.filter((key, i) => key !== left[i]).length;
  return { rows, held: Math.max(removed, added) + moved };
}
