// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { expiryLevel, renewAtMs, renewalBackoffMs } from './renewal.ts';

const life = { issuedMs: 1_000_000, notAfterMs: 1_000_000 + 3 * 86_400_000 };

test('renewals are spread between 50 and 80 percent of the certificate lifetime', () => {
  const random = seededRandom(7);
  const span = life.notAfterMs - life.issuedMs;
  const points = Array.from({ length: 2_000 }, () => (renewAtMs(life, random) - life.issuedMs) / span);
  assert.ok(points.every((point) => point >= 0.5 && point < 0.8));
  const tenths = Array.from(
    { length: 10 },
    (_, i) => points.filter((p) => Math.floor((p - 0.5) / 0.03) === i).length,
  );
  assert.ok(Math.max(...tenths) < 300 && Math.min(...tenths) > 120, String(tenths));
});

test('retries back off, and at least ten fit before the shortest-lived certificate expires', () => {
  const random = seededRandom(7);
  const short = { issuedMs: 0, notAfterMs: 60_000 };
  const waits = Array.from({ length: 12 }, (_, attempt) => renewalBackoffMs(attempt, short, random));
  assert.ok(
    waits.every((wait) => wait >= 500 && wait <= 3_000),
    String(waits),
  );
  assert.ok(renewalBackoffMs(30, life, random) <= 300_000);
});

test('warnings are due at 50, 20 and 5 percent of the lifetime remaining and at expiry', () => {
  const at = (percentLeft: number): number =>
    life.notAfterMs - ((life.notAfterMs - life.issuedMs) * percentLeft) / 100;
  const levels = [100, 51, 50, 21, 20, 6, 5, 1, 0, -3].map((left) => expiryLevel(life, at(left)));
  assert.deepEqual(levels, [undefined, undefined, 50, 50, 20, 20, 5, 5, 0, 0]);
});
