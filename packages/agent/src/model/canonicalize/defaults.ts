// SPDX-License-Identifier: MPL-2.0
// Helpers that distinguish values set by the user from missing ones, and apply defaults.

import type { Input } from '@serai/api';

/** Returns `value`, or `fallback` if it is null, undefined or empty. */
export function stringOr(value: string | null | undefined, fallback: string): string {
  return value === null || value === undefined || value === '' ? fallback : value;
}

/** Returns `base` overridden by every field of `over` that is not null, undefined or an empty string. */
export function overlay<T extends object>(base: Input<T>, over: Input<T> | null | undefined): Input<T> {
  if (!over) return base;
  const out: Record<string, unknown> = { ...base };
  for (const [key, value] of Object.entries(over)) {
    if (value !== null && value !== undefined && value !== '') out[key] = value;
  }
  return out as Input<T>;
}

/** Whether a block of a job is missing or has the zero value in every field. */
export function isZeroBlock(block: object | null | undefined): boolean {
  return Object.values(block ?? {}).every(isZero);
}

function isZero(value: unknown): boolean {
  return value === null || value === undefined || value === '' || value === 0 || value === false;
}

/** Default weight of an affinity or spread. */
const defaultWeight = 50;

/** Returns an affinity or spread with the default weight if it has none. */
export function withDefaultWeight<T extends { readonly Weight?: number | null | undefined }>(
  item: T,
): T & { readonly Weight: number } {
  return { ...item, Weight: item.Weight ?? defaultWeight };
}

/** Returns a list without its null and undefined elements. A missing list gives an empty one. */
export function nonNullItems<T>(list: readonly (T | null | undefined)[] | null | undefined): T[] {
  return (list ?? []).filter((item): item is T => item !== null && item !== undefined);
}

/** Maps the non-null elements of a list. A missing list stays null. */
export function mapNonNull<T, R>(
  list: readonly (T | null | undefined)[] | null | undefined,
  change: (item: T) => R,
): R[] | null {
  return list ? nonNullItems(list).map(change) : null;
}
