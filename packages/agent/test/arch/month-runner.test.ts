// SPDX-License-Identifier: MPL-2.0
// Tests how `npm run scenario month` selects, replays and shortens steps.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobsTrack } from '../e2e/machines/month/jobs/track.ts';
import { maintenanceTrack } from '../e2e/machines/month/maintenance/track.ts';
import { type Options, readOptions } from '../e2e/machines/month/options.ts';
import { shorten } from '../e2e/machines/month/shorten.ts';
import { storeTrack } from '../e2e/machines/month/store/track.ts';
import { weekTrack } from '../e2e/machines/month/week/track.ts';

const tracks = [storeTrack, jobsTrack, weekTrack, maintenanceTrack];
const read = (line: string, ...more: string[]): Options['runs'] =>
  readOptions([...line.split(' '), ...more], tracks).runs;

test('each track generates all its kinds, and a run replays from its seed or its steps', () => {
  for (const { name, kinds } of tracks) {
    const [, run] = read(`${name} --seed 6 --runs 2`);
    assert.ok(run);
    assert.deepEqual(read(`${name} --seed 7`), [run]);
    assert.deepEqual(read(`${name} --seed 7 --steps`, run.steps.join(' ')), [run]);
    for (const kind of Object.keys(kinds)) {
      const parts = read(`${name} --seed 7 --only ${kind}`).flatMap(({ steps }) => steps.join().split(','));
      assert.ok(
        parts.every((part) => part.startsWith(kind)),
        kind,
      );
    }
  }
});

test('invalid options and steps are rejected', () => {
  for (const [line, message] of Object.entries({
    year: /no track "year"/,
    '--seed x': /expected an integer/,
    '--runs 0': /expected an integer/,
    '--steps=': /no step/,
    '--steps kill,cut': /store has no "kill,cut"/,
    'maintenance --size 2': /does not apply/,
    'jobs --steps gc,cut=c9': /"cut=c9": expected cut=c1/,
    'jobs --steps scale=plain': /:AMOUNT/,
    'week --steps busy': /busy=MINUTES/,
  }))
    assert.throws(() => read(line), message);
});

const long = ['a', 'b,c,d', 'e', 'e', 'f,g', 'h,i,j', 'k'];
const breaks = (steps: readonly string[]): boolean => /c.* h\S*j/.test(steps.join(' '));

test('shortening keeps only the steps and parts that a failure needs', async () => {
  assert.deepEqual(await shorten(long, async (steps) => breaks(steps), 100), ['c', 'h,j']);
  assert.deepEqual(await shorten(long, async () => false, 100), long);
  assert.deepEqual(await shorten(long, async () => true, 100), ['k']);
});

test('shortening keeps to its budget, repeats no run, and returns steps that fail', async () => {
  for (let budget = 0; budget < 14; budget++) {
    const tried: string[] = [];
    const stillFails = async (steps: readonly string[]): Promise<boolean> => {
      tried.push(steps.join(' '));
      return breaks(steps);
    };
    assert.ok(breaks(await shorten(long, stillFails, budget)));
    assert.deepEqual([tried.length, new Set(tried).size], [budget, budget]);
  }
});
