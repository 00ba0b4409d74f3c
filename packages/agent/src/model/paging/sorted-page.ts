// SPDX-License-Identifier: MPL-2.0
// Pagination in a sort order that the caller chooses. A token holds a row's sort value and its key, so rows with equal
// sort values are neither skipped nor repeated.

import { any, decode, list } from '@serai/api';
import { AppError } from '#base';
import { applyFilter, type Page, type PageOptions, pageFilter } from './paginate.ts';

/** The sort keys that an API list endpoint offers, by name. Strings are compared case-insensitively. */
export type SortOrders<T> = Readonly<Record<string, (item: T) => string | number>>;

/** The parameters of a list request that chooses its sort order. */
export interface SortedPageOptions<T>
  extends Pick<
    PageOptions<T>,
    'perPage' | 'nextToken' | 'filter' | 'schema' | 'filterInput' | 'include' | 'reverse'
  > {
  /** name of an order */
  readonly sort: string;
  readonly orders: SortOrders<T>;
  /** Returns a row's unique key, which breaks ties. */
  readonly keyOf: (item: T) => string;
}

/** One page of a sorted list, with the total number of items. */
export interface SortedPage<T> extends Page<T> {
  /** rows of all pages */
  readonly total: number;
}

interface Entry<T> {
  readonly value: string | number;
  readonly key: string;
  readonly item: T;
}
type Position = Pick<Entry<unknown>, 'value' | 'key'>;

/** Returns one filtered page of a list in the requested sort order, with the total count. `items` may be unsorted. */
export function sortedPage<T extends object>(
  items: Iterable<T>,
  options: SortedPageOptions<T>,
): SortedPage<T> {
  const { orders, sort, keyOf, include, perPage = 0, nextToken = '' } = options;
  const order = Object.hasOwn(orders, sort) ? orders[sort] : undefined;
  if (!order)
    throw new AppError('invalid', `can't sort by ${JSON.stringify(sort)}: ${Object.keys(orders).join(', ')}`);
  const matches = pageFilter(options.filter ?? '', options.schema);
  const from = nextToken === '' ? undefined : readToken(nextToken);
  const direction = options.reverse ? -1 : 1;
  const page = new Lowest<T>(perPage > 0 ? perPage + 1 : Infinity, (a, b) => direction * compare(a, b));
  let total = 0;
  for (const item of items) {
    if (include && !include(item)) continue;
    if (matches && !applyFilter(matches, options.filterInput?.(item) ?? item)) continue;
    total += 1;
    const value = order(item);
    const entry = { value: typeof value === 'string' ? value.toLowerCase() : value, key: keyOf(item), item };
    if (!from || direction * compare(entry, from) >= 0) page.add(entry);
  }
  const found = page.sorted();
  const next = perPage > 0 ? found[perPage] : undefined;
  const shown = next ? found.slice(0, perPage) : found;
  return { items: shown.map(({ item }) => item), nextToken: next ? tokenOf(next) : '', total };
}

/** Numbers before texts, so that a foreign token has a place as well. */
function compare(a: Position, b: Position): number {
  if (typeof a.value !== typeof b.value) return typeof a.value === 'number' ? -1 : 1;
  if (a.value !== b.value) return a.value < b.value ? -1 : 1;
  return a.key < b.key ? -1 : a.key > b.key ? 1 : 0;
}

function tokenOf({ value, key }: Position): string {
  return Buffer.from(JSON.stringify([value, key])).toString('base64url');
}

function readToken(token: string): Position {
  try {
    const [value, key] =
      decode(list(any), JSON.parse(Buffer.from(token, 'base64url').toString('utf8'))) ?? [];
    if ((typeof value === 'string' || typeof value === 'number') && typeof key === 'string')
      return { value, key };
  } catch {
    // Reported below.
  }
  throw new AppError('invalid', 'next_token does not belong to a sorted list: start again without it');
}

/** The first rows of many, without sorting them all. */
class Lowest<T> {
  readonly #most: number;
  readonly #compare: (a: Position, b: Position) => number;
  #entries: Entry<T>[] = [];
  #bound: Entry<T> | undefined;

  constructor(most: number, compareRows: (a: Position, b: Position) => number) {
    this.#most = most;
    this.#compare = compareRows;
  }

  add(entry: Entry<T>): void {
    if (this.#bound && this.#compare(entry, this.#bound) >= 0) return;
    this.#entries.push(entry);
    // Twice as many are gathered before the worse half is dropped: cheaper than keeping them in order.
    if (this.#entries.length >= 2 * this.#most) this.#trim();
  }

  sorted(): readonly Entry<T>[] {
    this.#trim();
    return this.#entries;
  }

  #trim(): void {
    this.#entries.sort(this.#compare);
    if (this.#entries.length < this.#most) return;
    this.#entries.length = this.#most;
    this.#bound = this.#entries.at(-1);
  }
}
