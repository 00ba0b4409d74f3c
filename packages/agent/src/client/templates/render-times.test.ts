// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RenderTimes } from './render-times.ts';

test('constantly changing data is rendered once per maximum wait', () => {
  const times = new RenderTimes(new Map([['a', { minMs: 2_000, maxMs: 10_000 }]]));
  const rendered: number[] = [];
  for (let nowMs = 0; nowMs <= 35_000; nowMs += 500)
    if (times.due(new Map([['a', nowMs]]), nowMs).names.has('a')) rendered.push(nowMs);
  assert.deepEqual(rendered, [10_000, 20_500, 31_000]);
});

test('stable data is rendered after the minimum wait, and a template without a wait immediately', () => {
  const times = new RenderTimes(new Map([['a', { minMs: 2_000, maxMs: 10_000 }]]));
  const dirty = new Map([
    ['a', 1],
    ['b', 1],
  ]);
  assert.deepEqual(times.due(dirty, 0), { names: new Set(['b']), nextMs: 2_000 });
  dirty.delete('b');
  assert.deepEqual(times.due(dirty, 1_999), { names: new Set(), nextMs: 2_000 });
  assert.deepEqual(times.due(dirty, 2_000), { names: new Set(['a']), nextMs: undefined });
});
