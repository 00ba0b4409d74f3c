// SPDX-License-Identifier: MPL-2.0
// One page of a list, by the rules of Nomad's list endpoints: filter first, then start at the token (which names the
// first item of the page), stop after perPage items and name the next one.

import type { Schema } from '@serai/api';
import { AppError, compareText } from '#base';
import { compileFilter, type Filter } from '../bexpr/filter.ts';

/** Creates and orders the pagination tokens (`next_token`) for one kind of object in the API's list responses. */
export interface Tokenizer<T> {
  of(item: T): string;
  compare(a: string, b: string): number;
}

/** The paging, filtering and ordering parameters of a list request. */
export interface PageOptions<T> {
  /** 0 or less: no limit */
  readonly perPage?: number;
  /** '' : from the start */
  readonly nextToken?: string;
  readonly tokenizer: Tokenizer<T>;
  /** bexpr text; '' : all */
  readonly filter?: string;
  /** Schema of the items. With it, an unknown field in the filter is an error. */
  readonly schema?: Schema;
  /** Returns the object that the filter is evaluated on, if the items have only some of its fields. */
  readonly filterInput?: (item: T) => object;
  /** An additional filter, for permissions and the endpoint's own parameters. */
  readonly include?: (item: T) => boolean;
  readonly reverse?: boolean;
}

/** One page of a list, with the token of the next. */
export interface Page<T> {
  readonly items: T[];
  /** '' on the last page */
  readonly nextToken: string;
  /** rows of all pages, where they were counted */
  readonly total?: number;
}

/**
 * Returns one filtered page of a list and the next token. `items` must be in ascending token order, even with
 * `reverse`.
 */
export function paginate<T extends object>(items: Iterable<T>, options: PageOptions<T>): Page<T> {
  const perPage = options.perPage ?? 0;
  const nextToken = options.nextToken ?? '';
  const matches = pageFilter(options.filter ?? '', options.schema);
  const { tokenizer, include } = options;
  const page: T[] = [];
  const direction = options.reverse ? -1 : 1;
  for (const item of options.reverse ? reversed(items) : items) {
    if (include && !include(item)) continue;
    if (nextToken !== '' && direction * tokenizer.compare(tokenizer.of(item), nextToken) < 0) continue;
    if (matches && !applyFilter(matches, options.filterInput?.(item) ?? item)) continue;
    if (perPage > 0 && page.length === perPage) return { items: page, nextToken: tokenizer.of(item) };
    page.push(item);
  }
  return { items: page, nextToken: '' };
}

/** Compiles a list request's filter, with Nomad's error message. Returns undefined for an empty filter. */
export function pageFilter(text: string, schema: Schema | undefined): Filter | undefined {
  if (text === '') return undefined;
  try {
    return compileFilter(text, schema);
  } catch (error) {
    const { message } = AppError.from(error);
    throw new AppError(
      'invalid',
      `failed to create result paginator: failed to read filter expression: ${message}`,
    );
  }
}

/** Applies a compiled filter to an item, wrapping a failure in Nomad's error message. */
export function applyFilter(matches: Filter, item: object): boolean {
  try {
    return matches(item);
  } catch (error) {
    throw new AppError('invalid', `failed to read result page: ${AppError.from(error).message}`);
  }
}

function reversed<T>(items: Iterable<T>): T[] {
  return [...items].reverse();
}

/** Creates and orders the pagination tokens (`next_token`) of API lists that are sorted by `ID`. */
export const idToken: Tokenizer<{ readonly ID: string }> = { of: (item) => item.ID, compare: compareText };

/**
 * Creates and orders the pagination tokens (`next_token`) of API lists that are sorted by an ACL token's `AccessorID`.
 */
export const accessorToken: Tokenizer<{ readonly AccessorID: string }> = {
  of: (item) => item.AccessorID,
  compare: compareText,
};

/** Creates and orders the pagination tokens (`next_token`) of API lists that are sorted by `Name`. */
export const nameToken: Tokenizer<{ readonly Name: string }> = {
  of: (item) => item.Name,
  compare: compareText,
};

/**
 * Creates and orders API pagination tokens (`next_token`) of the form `<Namespace>.<ID>`, by namespace, then ID. A
 * namespace contains no dot.
 */
export const namespaceIdToken: Tokenizer<{ readonly Namespace: string; readonly ID: string }> = {
  of: (item) => `${item.Namespace}.${item.ID}`,
  compare: (a, b) => {
    const [namespaceA, idA] = splitAtDot(a);
    const [namespaceB, idB] = splitAtDot(b);
    return compareText(namespaceA, namespaceB) || compareText(idA, idB);
  },
};

/**
 * Creates and orders API pagination tokens (`next_token`) of the form `<CreateIndex>.<ID>`, numerically, then by ID.
 */
export const createIndexToken: Tokenizer<{ readonly CreateIndex: number; readonly ID: string }> = {
  of: (item) => `${item.CreateIndex}.${item.ID}`,
  compare: (a, b) => {
    const [indexA, idA] = splitAtDot(a);
    const [indexB, idB] = splitAtDot(b);
    // A token that is no number sorts as text, so that a foreign one can't loop.
    const difference = Number(indexA) - Number(indexB);
    if (Number.isNaN(difference)) return compareText(a, b);
    return difference || compareText(idA, idB);
  },
};

/**
 * Creates and orders API pagination tokens (`next_token`) of the form `<ModifyIndex>.<Namespace>.<ID>`, numerically,
 * then as strings.
 */
export const modifyIndexToken: Tokenizer<{
  readonly ModifyIndex: number;
  readonly Namespace: string;
  readonly ID: string;
}> = {
  of: (item) => `${item.ModifyIndex}.${item.Namespace}.${item.ID}`,
  compare: (a, b) => createIndexToken.compare(a, b),
};

function splitAtDot(token: string): [string, string] {
  const dot = token.indexOf('.');
  return dot < 0 ? [token, ''] : [token.slice(0, dot), token.slice(dot + 1)];
}
