// SPDX-License-Identifier: MPL-2.0
// The request line's target → decoded path and query parameters.

import { AppError } from '#base';
import { maxQueryParameters } from '../limits.ts';

/** The path and query string of an HTTP request line. */
export interface Target {
  /** Percent-decoded, so `%2F` and `/` are equivalent, as in Nomad. */
  readonly path: string;
  /** The query without '?', or '' if there is none. */
  readonly search: string;
}

/** Splits a request URL into its decoded path and its query string. @throws AppError `invalid` */
export function parseTarget(url: string): Target {
  const mark = url.indexOf('?');
  const raw = mark < 0 ? url : url.slice(0, mark);
  if (!raw.startsWith('/')) throw new AppError('invalid', `invalid request target ${quoted(raw)}`);
  return { path: decodePath(raw), search: mark < 0 ? '' : url.slice(mark + 1) };
}

function decodePath(raw: string): string {
  if (!raw.includes('%')) return raw;
  try {
    // Any character is accepted. An unknown ID simply results in "not found".
    return decodeURIComponent(raw);
  } catch {
    throw new AppError('invalid', `invalid URL escape in ${quoted(raw)}`);
  }
}

/** Quotes and truncates user input, so that it is safe to include in a message. */
export function quoted(text: string): string {
  const longest = 100;
  return JSON.stringify(text.length > longest ? `${text.slice(0, longest)}…` : text);
}

/** A fast path for the many requests without a query string, each of which gets two dozen lookups. */
class NoParameters extends URLSearchParams {
  override get(): null {
    return null;
  }
  override getAll(): string[] {
    return [];
  }
  override has(): boolean {
    return false;
  }
}
const noParameters = new NoParameters();

/** Parses a query string as leniently as Go does: a pair that can't be decoded is kept as it is. */
export function parseSearch(search: string): URLSearchParams {
  if (search === '') return noParameters;
  const parameters = new URLSearchParams(search);
  if (parameters.size > maxQueryParameters)
    throw new AppError('invalid', `more than ${maxQueryParameters} query parameters`);
  return parameters;
}
