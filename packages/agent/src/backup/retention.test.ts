// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackupEntry, make } from '@serai/api';
import { applyRetention, defaultRetention, incompleteTag, snapshotsToForget } from './retention.ts';

const at = (Time: string): BackupEntry => make(BackupEntry, { ID: Time, Time });

test('the retention keeps the latest backups, and the last of each day and week', () => {
  // 2026-01-05 is a Monday.
  const times = ['01-06T12', '01-06T11', '01-05T23', '01-05T01', '01-04T23', '01-04T22', '01-03T12'];
  const backups = times.map((time) => at(`2026-${time}:00:00Z`));
  const keptWith = (KeepLast: number, KeepDaily: number, KeepWeekly: number): string[] =>
    applyRetention(backups, { KeepLast, KeepDaily, KeepWeekly }).map(({ Time }) => Time.slice(5, 13));
  assert.deepEqual(keptWith(2, 0, 0), ['01-06T12', '01-06T11']);
  assert.deepEqual(keptWith(1, 2, 0), ['01-06T12', '01-05T23']);
  assert.deepEqual(keptWith(1, 0, 5), ['01-06T12', '01-04T23']);
});

test('a year of hourly backups leaves a bounded number, which reaches back for weeks', () => {
  let backups: BackupEntry[] = [];
  const endMs = Date.UTC(2027, 0, 1);
  for (let ms = Date.UTC(2026, 0, 1); ms <= endMs; ms += 3_600_000)
    backups = applyRetention([at(new Date(ms).toISOString()), ...backups], defaultRetention);
  assert.ok(backups.length >= 24 + 5 && backups.length <= 24 + 7 + 4, String(backups.length));
  assert.ok(endMs - Date.parse(backups.at(-1)?.Time ?? '') > 14 * 86_400_000);
});

test('a snapshot that the state does not know stays until it is older than the retention', () => {
  const snapshots = [
    { id: 'kept', timeMs: 1, tags: [] },
    { id: 'expired', timeMs: 20, tags: [] },
    { id: 'upload', timeMs: 20, tags: [incompleteTag] },
    { id: 'newer', timeMs: 20, tags: [] },
    { id: 'ancient', timeMs: 1, tags: [] },
  ];
  const known = { Backups: [at('kept')], Expired: ['expired'] };
  assert.deepEqual(snapshotsToForget(snapshots, known, 10), ['expired', 'upload', 'ancient']);
});
