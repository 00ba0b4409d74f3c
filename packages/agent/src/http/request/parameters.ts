// SPDX-License-Identifier: MPL-2.0
// Query parameters → the types that the route declares.

import type { QueryParam, QuerySpec } from '@serai/api';
import { AppError, parseGoBool } from '#base';
import { quoted } from './target.ts';

/**
 * Decodes query parameters by a route's declaration. As in Go, the first of several with the same name wins. An empty
 * value counts as absent.
 */
export function decodeParameters(
  spec: QuerySpec,
  search: URLSearchParams,
): Readonly<Record<string, unknown>> {
  const out: Record<string, unknown> = {};
  for (const name of Object.keys(spec)) {
    const param = spec[name];
    if (!param) continue;
    if (param.kind === 'strings') {
      const values = search.getAll(name).filter((value) => value !== '');
      if (values.length > 0) out[name] = values;
      continue;
    }
    const value = search.get(name);
    if (value === '' && param.bare) {
      out[name] = true;
      continue;
    }
    out[name] = value === null || value === '' ? param.fallback : decodeParameter(name, param, value);
  }
  return out;
}

function decodeParameter(name: string, param: QueryParam, value: string): unknown {
  switch (param.kind) {
    case 'bool':
      return parseBool(name, value);
    case 'int':
      return parseWhole(name, value, { kind: 'an int', least: Number.MIN_SAFE_INTEGER });
    case 'uint':
      return parseWhole(name, value, { kind: 'a uint', least: 0 });
    case 'time':
      return parseWhole(name, value, { kind: 'a uint', least: 0, most: maxTimeNs });
    default:
      return value;
  }
}

/**
 * Maximum timestamp in a query parameter, in nanoseconds since 1970 (the year 2262, the limit of 64 bits). Later ones
 * are rejected.
 */
const maxTimeNs = 2 ** 63;

/** Parses a boolean query parameter as Go does. @throws AppError `invalid` */
export function parseBool(name: string, value: string): boolean {
  const parsed = parseGoBool(value);
  if (parsed !== undefined) return parsed;
  throw unparsable(name, value, 'a bool');
}

/** Parses an integer query parameter within limits. @throws AppError `invalid` */
export function parseWhole(
  name: string,
  value: string,
  limits: { readonly kind: string; readonly least: number; readonly most?: number },
): number {
  const number = /^[+-]?\d{1,19}$/.test(value) ? Number(value) : Number.NaN;
  if (!(number >= limits.least && number <= (limits.most ?? Number.MAX_SAFE_INTEGER)))
    throw unparsable(name, value, limits.kind);
  return number;
}

function unparsable(name: string, value: string, kind: string): AppError {
  return new AppError(
    'invalid',
    `Failed to parse value of ${quoted(name)} (${value.slice(0, 100)}) as ${kind}`,
  );
}

/** Whether a query parameter's value means true. Unlike `parseBool`, it accepts any string. */
export const isTrueText = (value: string): boolean => parseGoBool(value) === true;
