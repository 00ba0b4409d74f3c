// SPDX-License-Identifier: MPL-2.0
// Detects durations that were written without a unit: as in Nomad, `kill_timeout = 30` is 30 nanoseconds.

import type { Schema } from '@serai/api';

/** Durations below this many nanoseconds are assumed to be mistakes. */
export const shortestMeant = 1_000_000;

/**
 * Returns a warning for each duration in a job that is shorter than a millisecond, which usually means a missing unit:
 * `kill_timeout = 30` is 30 nanoseconds.
 */
export function shortDurations(schema: Schema, value: unknown, path = ''): string[] {
  if (value === null || value === undefined) return [];
  const of = schema.of?.();
  switch (schema.kind) {
    case 'duration': {
      const amount = value as number;
      if (amount <= 0 || amount >= shortestMeant) return [];
      return [
        `${path} is ${amount}ns: a number without a unit means nanoseconds. Write "${amount}s" for seconds`,
      ];
    }
    case 'pointer':
      return of ? shortDurations(of, value, path) : [];
    case 'list':
      if (!of || !holdsDurations(of)) return [];
      return (value as readonly unknown[]).flatMap((item, i) =>
        shortDurations(of, item, `${path}[${nameOf(item, i)}]`),
      );
    case 'struct':
      return Object.entries(schema.fields ?? {}).flatMap(([name, field]) =>
        shortDurations(
          field,
          (value as Readonly<Record<string, unknown>>)[name],
          path === '' ? name : `${path}.${name}`,
        ),
      );
    default:
      return [];
  }
}

function holdsDurations(schema: Schema): boolean {
  return schema.kind === 'struct' || schema.kind === 'pointer' || schema.kind === 'duration';
}

function nameOf(item: unknown, index: number): string {
  const name = (item as { readonly Name?: unknown } | null)?.Name;
  return typeof name === 'string' && name !== '' ? name : String(index);
}
