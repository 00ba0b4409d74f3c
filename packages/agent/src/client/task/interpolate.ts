// SPDX-License-Identifier: MPL-2.0
// Runtime interpolation of `${...}`. Unknown references are left unchanged.

import { AppError } from '#base';
import { maxInterpolatedLength } from '#model';

/** Resolves a variable name for runtime `${...}` interpolation in a job. Returns undefined if it is unknown. */
export type Lookup = (name: string) => string | undefined;

/**
 * Wraps the variable lookup of `${...}` interpolation so that it throws an AppError once the values it has returned
 * exceed `maxInterpolatedLength` characters in total.
 */
export function limitedLookup(lookup: Lookup): Lookup {
  let left = maxInterpolatedLength;
  return (name) => {
    const value = lookup(name);
    left -= value?.length ?? 0;
    if (left >= 0) return value;
    throw new AppError(
      'invalid',
      `interpolating \${${name.slice(0, 100)}} exceeds the limit of ${maxInterpolatedLength} characters that variables may add; pass large values in a template file`,
    );
  };
}

/** A name, or a name with a quoted key: `env["a.b"]`, `meta["x y"]`. */
const reference = /\$\{\s*([A-Za-z0-9_.-]+(?:\["[^"\]]*"\])?)\s*\}/g;

/** Matches a reference, or the `$` that escapes one. */
const referenceOrEscape = new RegExp(`\\$(?=\\$\\{)|(?<!\\$)${reference.source}`, 'g');

/** Replaces the `${...}` references in a string. */
export function interpolate(text: string, lookup: Lookup): string {
  return replaced(text, reference, limitedLookup(lookup));
}

function replaced(text: string, pattern: RegExp, lookup: Lookup): string {
  if (!text.includes('${')) return text;
  return text.replace(pattern, (whole, name: string | undefined) =>
    name === undefined ? '' : (lookup(name) ?? whole),
  );
}

/** Interpolates every string in a JSON value. Keys are unchanged. */
export function interpolateValue<T>(value: T, lookup: Lookup): T {
  const limited = limitedLookup(lookup);
  return deep(value, (text) => replaced(text, reference, limited)) as T;
}

/**
 * Interpolates every string in a driver's configuration. `$${` is an escape for `${`, so that a shell can receive its
 * own `${X}`.
 */
export function interpolateConfig<T>(value: T, lookup: Lookup): T {
  const limited = limitedLookup(lookup);
  return deep(value, (text) => replaced(text, referenceOrEscape, limited)) as T;
}

/** Returns the variables that a driver's configuration refers to and that are not set. Escaped references don't count. */
export function unsetVariables(config: unknown, lookup: Lookup): string[] {
  const unset = new Set<string>();
  interpolateConfig(config, (name) => {
    if (lookup(name) === undefined) unset.add(name);
    return '';
  });
  return [...unset];
}

function deep(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === 'string') return change(value);
  if (Array.isArray(value)) return value.map((item) => deep(item, change));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, deep(item, change)]));
}

/**
 * Splits a `${...}` interpolation reference such as `env["a.b"]` into `env` and `a.b`. Returns undefined for other
 * forms.
 */
export function indexedName(name: string): { base: string; key: string } | undefined {
  const match = /^([A-Za-z0-9_.-]+)\["([^"\]]*)"\]$/.exec(name);
  return match ? { base: match[1] ?? '', key: match[2] ?? '' } : undefined;
}
