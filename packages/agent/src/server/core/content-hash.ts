// SPDX-License-Identifier: MPL-2.0
// Content hashes, with which regions detect whether replicated objects differ.

import { createHash } from 'node:crypto';

/** Returns an object's base64 SHA-256, ignoring key order and the Hash, CreateIndex and ModifyIndex fields. */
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
