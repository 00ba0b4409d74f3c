// SPDX-License-Identifier: MPL-2.0
// Runs a few seeds with every test run. `npm run nightly` runs hundreds.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { repetitions, skipUnlessNightly } from '#testing';
import { optionsFor, projectOptionsFor, type SimOptions, type SimOverrides } from './options.ts';
import { Counts } from './projects/counts.ts';
import type { SeedOutcome } from './seed-worker.ts';

/** Short runs, which find their failures in a second or two. */
const short: SimOverrides = { minutes: 2 };

const worker = new Worker(new URL('seed-worker.ts', import.meta.url));
// While a test waits for a message, its listener keeps the process alive.
worker.unref();
after(() => worker.terminate());

async function simulate(options: SimOptions): Promise<SeedOutcome> {
  worker.postMessage(options);
  const [outcome] = await once(worker, 'message');
  return outcome;
}

async function holds(seed: number, overrides: SimOverrides): Promise<void> {
  await holdsWith(optionsFor(seed, overrides));
}

async function holdsWith(options: SimOptions): Promise<SeedOutcome> {
  const outcome = await simulate(options);
  assert.equal(outcome.violations, 0, `seed ${options.seed}\n${outcome.report}`);
  return outcome;
}

const lastSeed = 100 + repetitions({ quick: 2, full: 20 });
for (let seed = 101; seed <= lastSeed; seed++) {
  // Every tenth seed has hundreds of clients. One such run is enough here.
  const overrides = seed === 110 ? { ...short, nodes: 30, jobs: 8 } : short;
  test(`seed ${seed} converges with all invariants intact`, () => holds(seed, overrides));
}

/** Each of these found a bug, which now has a unit test too. They run only at night. */
const found: readonly (readonly [number, SimOverrides, string])[] = [
  [9, { minutes: 5 }, 'a canary of a failed deployment was placed again in the next'],
  [11, { minutes: 9 }, 'a checkpoint that the disk refused left an empty log'],
  [3, { minutes: 6 }, 'a late report brought an ended allocation back'],
  [419, { minutes: 4 }, 'what failed and waited was placed again beside its promoted canary'],
  [6, { minutes: 15 }, 'the end mark of a log was torn by a power loss'],
  [5011, {}, 'canaries that became healthy during a pause were never promoted'],
  [344, {}, 'a failed canary of an older deployment stood for one of the newer'],
  [354, {}, 'a failed canary of an older deployment kept the newer one open for good'],
  [20004, { minutes: 7 }, 'a canary that waited to be placed again was placed twice'],
  [5003, {}, 'a job that was purged and registered again did not count the children it had'],
  [831672791, {}, 'an old instance that returned got a canary in a deployment without any'],
  [589980863, {}, 'an instance that returned on a draining node was replaced a second time'],
  [68, {}, 'clients that were taken for disconnected reported again and again, thousands of times'],
  [41855011, {}, 'a plan from before a deployment failed replaced an instance with the failed version'],
  [41855273, {}, 'a plan stopped an instance that had become healthy since, and too few served'],
  [192838568, {}, 'a promoted canary that migrated and its failed predecessor were both replaced'],
  [192838612, {}, 'a drain counted a returned instance and its replacement, and too few served'],
  [192839005, {}, 'a deployment never ended, because its health arrived in the commit of its plan'],
  [
    181221163,
    {},
    'an instance was replaced by the new disconnect block and kept by its own, so another stopped',
  ],
  [842194303, {}, "the check blamed an update for a user's stop that followed it in the same commit"],
  [895013707, {}, 'a late copy of a report showed a running allocation as pending for good'],
  [472382065, {}, 'a promoted canary was migrated, and its running predecessor updated, under one name'],
  [624306583, {}, 'the simulated operator missed the issue of a broken state log'],
  [944045952, {}, "the check counted a canary that waited for another group's, which had no room"],
  [830376777, {}, 'a drain counted a disconnected instance in addition to its replacement'],
  [262899036, {}, 'the check expected a stop to apply after a registration that it overlapped'],
];
for (const [seed, overrides, what] of found.slice(0, repetitions({ quick: 0, full: found.length }))) {
  test(`regression seed ${seed}: ${what}`, () => holds(seed, overrides));
}

test('a cluster with hundreds of clients converges', { skip: skipUnlessNightly() }, () =>
  holds(10, { minutes: 1, nodes: 200, jobs: 6, faults: ['client'] }),
);

test('the same seed gives the same run, and a different seed gives a different one', async () => {
  const run = async (seed: number): Promise<string> =>
    (await simulate(optionsFor(seed, { minutes: 2, faults: ['network', 'server', 'client', 'disk'] }))).hash;
  const first = await run(3);
  assert.equal(await run(3), first);
  assert.notEqual(await run(13), first);
});

const lastProjectSeed = repetitions({ quick: 3, full: 40 });
test(`Compose projects keep every promise with seeds 1 to ${lastProjectSeed}`, async () => {
  const counts = new Counts();
  for (let seed = 1; seed <= lastProjectSeed; seed++)
    counts.add((await holdsWith(projectOptionsFor(seed))).counts);
  assert.deepEqual(counts.ineffective, []);
  assert.ok(counts.lines.filter((line) => line.includes('succeeded')).length >= 5, counts.lines.join('\n'));
});

test('regression seed 231 with projects, which repeats exactly: a purge orphaned a volume that was restored meanwhile', async () => {
  const { hash } = await holdsWith(projectOptionsFor(231, [1]));
  assert.equal((await holdsWith(projectOptionsFor(231, [1]))).hash, hash);
});

test('regression seed 40203 with projects: a release right after a purge found no node', async () => {
  await holdsWith(projectOptionsFor(40203, [1, 2]));
});

test('a rollback without a number during a failing release only undoes that release', async () => {
  const { counts } = await holdsWith(projectOptionsFor(1, [312]));
  assert.deepEqual(
    [counts.get('release-unhealthy: failed'), counts.get('rollback-plain: succeeded')],
    [1, 1],
  );
});

test('regression seed 160788233 with projects: a collection took the warning from a purge', async () => {
  await holdsWith(projectOptionsFor(160788233, [1]));
});

test('regression seed 160789952 with projects: an edit that was canceled late returned with a release', async () => {
  await holdsWith(projectOptionsFor(160789952, [1, 2]));
});

test('regression seed 5100101 with projects: a release gave up before a node had reconnected to a new leader', async () => {
  await holdsWith(projectOptionsFor(5100101, [1, 2, 3]));
});

test('regression seed 562581483 with projects: a volume whose node was lost before creating it could not be restored', async () => {
  await holdsWith(projectOptionsFor(562581483, [1, 2]));
});

test('regression seed 652185581 with projects: one refused write failed a drain', async () => {
  await holdsWith(projectOptionsFor(652185581, [1, 2]));
});

test("regression seed 652185657 with projects: a move that lost its destination blamed the volume's node", async () => {
  await holdsWith(projectOptionsFor(652185657, [1]));
});

test('regression seed 6768407 with projects: a backup beside a purge reported a missing directory', async () => {
  await holdsWith(projectOptionsFor(6768407, [1, 2, 3, 4]));
});

test("regression seed 1079 with projects: a purged project's failed migration failed a later release", async () => {
  await holdsWith(projectOptionsFor(1079, [1, 2, 3]));
});

test('regression seed 776018017 with projects: a release succeeded when its evaluation had failed', async () => {
  await holdsWith(projectOptionsFor(776018017, [1]));
});
