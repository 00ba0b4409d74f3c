// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  batchLimits,
  checkRequest,
  defaultRequestLimits,
  managedRequestLimits,
  type RequestLimits,
} from './request-limits.ts';
import { StateKeys } from './state-keys.ts';
import { encodeTransaction } from './wire/kv.ts';

/** etcd before 3.5.5 cannot read its log back if an entry has this size or more. */
const unreadableBytes = 10 * 1024 * 1024;

/** Returns the largest requests that these limits allow: one with many small rows and one with few large rows. */
function largest(limits: RequestLimits, prefix: string): { bytes: number; operations: number }[] {
  const keys = new StateKeys(prefix);
  const { maxChanges, maxBytes } = batchLimits(limits, prefix);
  return [maxChanges, 1].map((count) => {
    const size = Math.floor(maxBytes / count);
    const operations = Array.from({ length: count }, (_, i) => {
      const key = String(i).padStart(8, '0');
      return { put: keys.row('0123456789ab', key), value: Buffer.alloc(size - key.length) };
    });
    const head = { put: keys.head, value: `9007199254740991/0123456789ab/${'m'.repeat(36)}` };
    const guards = keys.headIs({ index: Number.MAX_SAFE_INTEGER, generation: '0123456789ab' });
    const message = encodeTransaction({
      guards,
      operations: [...operations, head],
      otherwise: [{ range: { key: keys.head } }],
    });
    checkRequest(message);
    return { bytes: message.length, operations: operations.length + 1 };
  });
}

test('no accepted batch produces a request that etcd rejects or cannot read back', () => {
  const given: RequestLimits[] = [
    defaultRequestLimits,
    managedRequestLimits,
    { operations: 16, bytes: 1024 ** 2 },
    { operations: 100_000, bytes: 1024 ** 2 },
    { operations: 10_001, bytes: 20 * 1024 ** 2 },
    { operations: 10_001, bytes: 1024 ** 3 },
  ];
  for (const limits of given) {
    for (const prefix of ['serai/global/', `${'a/long/prefix'.repeat(20)}/`]) {
      for (const { bytes, operations } of largest(limits, prefix)) {
        assert.ok(bytes <= limits.bytes, `${bytes} of ${limits.bytes} bytes`);
        assert.ok(bytes < 0.9 * unreadableBytes);
        assert.ok(operations <= limits.operations);
      }
    }
  }
});

test('an etcd with default settings accepts more than 120 rows and a megabyte at once', () => {
  const { maxChanges, maxBytes } = batchLimits(defaultRequestLimits, 'serai/global/');
  assert.ok(maxChanges >= 120 && maxBytes >= 1024 ** 2);
});

test('an oversized request is rejected before it is sent', () => {
  assert.throws(() => checkRequest(new Uint8Array(10 * 1024 ** 2)), { code: 'limit' });
});
