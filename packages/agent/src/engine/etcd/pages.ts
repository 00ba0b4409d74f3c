// SPDX-License-Identifier: MPL-2.0
// Reads all keys under a prefix, page by page. etcd counts the keys of the whole requested range for each page
// (etcd-io/etcd#11057), so the range is narrowed one character at a time while full pages share a prefix.

import type { Row } from '../contract.ts';
import { prefixEnd } from './wire/kv.ts';

/** Rows of the first page. */
const firstPageRows = 200;
/** Target size of a page in bytes. A higher value means fewer calls, but more memory and longer pauses for others. */
const pageBytes = 4 * 1024 * 1024;
/**
 * Maximum number of rows in one page read from etcd, even if they are small, because large rows may follow. A higher
 * value means fewer calls but more memory in etcd.
 */
const maxPageRows = 4_000;
/** The highest character that a range is narrowed to, since it and its successor are single bytes. */
const lastPlain = 0x7e;

/** The key range and row limit of one page read from etcd. */
export interface PageRange {
  readonly key: string;
  readonly end: string;
  readonly limit: number;
}

/** Reads one page of keys from etcd. Resolves to undefined if that many rows do not fit in one message. */
type ReadPage = (
  range: PageRange,
) => Promise<{ readonly rows: readonly Row[]; readonly more: boolean } | undefined>;

/** Iterates over all rows under a prefix in key order, one page at a time. */
export async function* pagesBelow(prefix: string, read: ReadPage): AsyncGenerator<readonly Row[]> {
  let within = prefix;
  let from = prefix;
  let limit = firstPageRows;
  while (within.length >= prefix.length) {
    const end = prefixEnd(within);
    const page = await read({ key: from, end, limit });
    if (!page) {
      limit = Math.ceil(limit / 8);
      continue;
    }
    const { rows } = page;
    yield rows;
    const first = rows[0];
    const last = rows.at(-1);
    if (!page.more || !first || !last) {
      from = end;
      within = within.slice(0, -1);
      continue;
    }
    from = `${last.key}\0`;
    const bytes = rows.reduce((sum, { value }) => sum + value.length, 0);
    limit = Math.max(1, Math.min(maxPageRows, Math.floor((pageBytes * rows.length) / (bytes + 1))));
    const narrower = last.key.slice(0, within.length + 1);
    if (last.key.charCodeAt(within.length) <= lastPlain && first.key.startsWith(narrower)) within = narrower;
  }
}
