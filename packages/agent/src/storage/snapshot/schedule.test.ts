// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { expiredSnapshots, saveOnSchedule } from './schedule.ts';

test('retention keeps the newest snapshots and ignores unrelated files', () => {
  const names = ['nomad-1700000000003.snap', 'nomad-1700000000001.snap', 'nomad-1700000000002.snap'];
  const others = [
    'nomad-notes.txt',
    'nomad-1700000000000.snap.0a1b2c3d4e5f.tmp',
    'other-1600000000000.snap',
    'x.snap',
  ];
  assert.deepEqual(expiredSnapshots([...names, ...others], { prefix: 'nomad', retain: 2 }), [
    'nomad-1700000000001.snap',
  ]);
  assert.deepEqual(expiredSnapshots([...names, ...others], { prefix: 'nomad', retain: 0 }), []);
});

test('snapshots are saved periodically, failures are retried, and too many consecutive ones end the loop', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/serai-schedule-`);
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const clock = new VirtualClock();
  const lines: string[] = [];
  const ui = { output: (text: string) => lines.push(text), error: (text: string) => lines.push(text) };
  const outcomes = ['ok', 'no leader', 'ok', 'ok', 'gone', 'gone', 'gone'];
  const running = saveOnSchedule(
    { directory, prefix: 'p', intervalMs: 3_600_000, retain: 2, maxFailures: 3 },
    {
      clock,
      ui,
      signal: new AbortController().signal,
      save: async (path) => {
        const outcome = outcomes.shift() ?? '';
        if (outcome !== 'ok') throw new Error(outcome);
        await writeFile(path, '');
        return { id: '', size: 10, index: 5, version: 1, encrypted: false, tables: [] };
      },
    },
  );
  const ended = assert.rejects(running, /gone/);
  while (outcomes.length > 0) {
    await clock.waitForTimers();
    await clock.advance(3_600_000);
  }
  await ended;
  assert.equal((await readdir(directory)).length, 2);
  assert.equal(lines.filter((line) => line.includes('saved p-')).length, 3);
  assert.equal(lines.filter((line) => line.includes('removed p-')).length, 1);
  assert.ok(lines.some((line) => line.includes('snapshot failed (1 in a row): no leader')));
});
