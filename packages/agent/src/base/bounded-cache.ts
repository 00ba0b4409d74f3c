// SPDX-License-Identifier: MPL-2.0
// A map with a size limit.

import { createRequire } from 'node:module';
import type { LRUCache } from 'lru-cache';

/** A map that evicts its least recently used entries. `get` and `set` count as a use, and `peek` does not. */
export type BoundedCache<V extends {}> = Pick<
  LRUCache<string, V>,
  'get' | 'peek' | 'set' | 'delete' | 'clear'
>;

/** Loaded at the first use, which most commands never reach. */
let library: typeof import('lru-cache') | undefined;

/** Creates a cache whose entries' sizes add up to at most `maxSize`. Each size must be positive, and defaults to 1. */
export function boundedCache<V extends {}>(maxSize: number, sizeOf = (_: V): number => 1): BoundedCache<V> {
  library ??= createRequire(import.meta.url)('lru-cache') as typeof import('lru-cache');
  // With the option `max`, the library would allocate all entries at once.
  return new library.LRUCache<string, V>({ maxSize, sizeCalculation: sizeOf });
}
