// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { nullLogger } from '#base';
import { VirtualClock } from '#testing';
import { keepLocalSnapshots } from './local-snapshots.ts';

const hourMs = 3_600_000;

function scene(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'serai-snapshots-'));
  const clock = new VirtualClock();
  const state = { index: 1 };
  const stop = new AbortController();
  t.after(() => {
    stop.abort();
    rmSync(directory, { recursive: true, force: true });
  });
  const archive = async () => ({ body: Readable.from([Buffer.from(String(state.index))]) });
  const deps = { clock, log: nullLogger, signal: stop.signal, index: () => state.index, archive };
  /** Lets the next snapshot fall due, and waits until that has been dealt with. */
  const pass = async (ms: number): Promise<void> => {
    await clock.waitForTimers();
    await clock.advance(ms);
    await clock.waitForTimers();
  };
  const start = (): void =>
    void keepLocalSnapshots(directory, { intervalMs: hourMs, retain: 3 }, deps).catch(() => {});
  return { directory, state, pass, start, names: () => readdirSync(directory).sort() };
}

test('a server saves a snapshot soon after its start and then whenever the state has changed, and keeps the latest', async (t) => {
  const { directory, state, pass, start, names } = scene(t);
  const saved = (): string[] => names().map((name) => readFileSync(join(directory, name), 'utf8'));
  start();
  await pass(hourMs / 12);
  await pass(hourMs);
  assert.deepEqual(saved(), ['1']);
  for (state.index = 2; state.index <= 5; state.index++) await pass(hourMs);
  assert.deepEqual(saved(), ['3', '4', '5']);
});

// maxLocalSnapshotBytes
test('the oldest local snapshots are deleted when all exceed the size limit', async (t) => {
  const { directory, pass, start, names } = scene(t);
  const huge = 'state-1000000000000.snap';
  const small = 'state-1000000000001.snap';
  for (const name of [huge, small]) writeFileSync(join(directory, name), '');
  truncateSync(join(directory, huge), 2 * 2 ** 30);
  start();
  await pass(hourMs / 12);
  assert.deepEqual([names().length, names()[0]], [2, small]);
});
