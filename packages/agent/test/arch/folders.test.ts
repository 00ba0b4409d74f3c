// SPDX-License-Identifier: MPL-2.0
// Imports between a module's directories go in one direction only, so each can be read without those that depend on it.

import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { resolveRelative, sources } from './sources.ts';

test('no two directories import each other', () => {
  const edges = new Map<string, Set<string>>();
  for (const { path, isTest, imports } of sources()) {
    if (isTest) continue;
    const from = dirname(path);
    for (const { specifier } of imports) {
      if (!specifier.startsWith('.')) continue;
      const to = dirname(resolveRelative(path, specifier));
      // A directory and its subdirectories count as one.
      if (`${from}/`.startsWith(`${to}/`) || `${to}/`.startsWith(`${from}/`)) continue;
      edges.set(from, (edges.get(from) ?? new Set()).add(to));
    }
  }
  const pairs = [...edges].flatMap(([from, targets]) =>
    [...targets].filter((to) => from < to && edges.get(to)?.has(from)).map((to) => `${from} ⇄ ${to}`),
  );
  assert.deepEqual(pairs, []);
});
