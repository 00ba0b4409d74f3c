// SPDX-License-Identifier: MPL-2.0
// Hash of what a user said about an object, so that two regions can tell whether they hold the same.

import { createHash } from 'node:crypto';

/** SHA-256 in base64 over everything but the hash itself and the indexes. The order of keys does not count. */
export function contentHash(object: object): string {
  const own = Object.entries(object).filter(([key]) => !derived.has(key));
  const text = JSON.stringify(sorted(Object.fromEntries(own)));
  return createHash('sha256').update(text).digest('base64');
}

const derived: ReadonlySet<string> = new Set(['Hash', 'CreateIndex', 'ModifyIndex']);

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return entries.map(([key, item]) => [key, sorted(item)]);
}
