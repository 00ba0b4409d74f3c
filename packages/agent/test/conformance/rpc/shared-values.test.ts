// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Allocation, list } from '@serai/api';
import { encodeMsgpack } from '#base';
import { mockAlloc, mockJob } from '#testing';

test('allocations that share a job object encode to the same bytes as allocations with copies', () => {
  // The encoded jobs add up to more than the limit at which the encoder clears its cache.
  const jobs = [0, 1, 2].map((Version) =>
    mockJob({ Version, Meta: { text: 'x'.repeat(200_000 * Version) } }),
  );
  const allocs = Array.from({ length: 24 }, (_, i) =>
    mockAlloc({ ID: `alloc-${i}`, Job: jobs[(i >> 2) % 3] ?? null }),
  );
  const copies = allocs.map((alloc) => structuredClone(alloc));
  assert.ok(encodeMsgpack(list(Allocation), allocs).equals(encodeMsgpack(list(Allocation), copies)));
});
