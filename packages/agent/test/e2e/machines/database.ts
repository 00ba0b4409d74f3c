// SPDX-License-Identifier: MPL-2.0
// `npm run scenario database`: takes the tutorial's shop on examples/postgres through failures, maintenance and restores.
// It fails if an acknowledged row is lost or a figure misses its target. Power cuts drop unsynced writes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { DatabaseCluster, skipWithoutDatabase } from './database/cluster.ts';
import { followTutorial, moveShop, placeOrder } from './database/shop.ts';
import { type Figures, steps } from './database/steps.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '1' }, only: { type: 'string' }, help: { type: 'boolean' } },
});
const names = values.only?.split(',') ?? Object.keys(steps);
const rounds = Number(values.rounds);
if (values.help || !(rounds >= 1) || names.some((name) => !steps[name])) {
  console.log('Usage: npm run scenario database [-- --rounds N --only STEP,STEP]\n');
  for (const [name, { what }] of Object.entries(steps)) console.log(`  ${name.padEnd(10)} ${what}`);
  process.exit(values.help ? 0 : 1);
}

/** Runs one round of a step, prints its figures, and returns the targets that it missed. */
async function runStep(cluster: DatabaseCluster, name: string, round: number): Promise<string[]> {
  const { run, most } = steps[name] ?? assert.fail();
  const figures = await run(cluster, round);
  await cluster.untilThreeMembers();
  await cluster.pauseSince(Date.now());
  await placeOrder(cluster);
  console.log(`${name}, round ${round}:`, figures, `all ${await cluster.checkRows()} rows`);
  return Object.entries(most)
    .filter(([figure, limit]) => (figures[figure as keyof Figures] ?? Infinity) > limit)
    .map(([figure, limit]) => `${name}, round ${round}: ${figure} exceeds ${limit}`);
}

test('the shop on replicated PostgreSQL meets its targets', { skip: skipWithoutDatabase() }, async (t) => {
  const cluster = await DatabaseCluster.start(t, { isFull: true });
  const missed: string[] = [];
  await cluster.withLogs(t, async () => {
    await Promise.all([followTutorial(cluster, 'Deploy the app'), cluster.deploy()]);
    await moveShop(cluster);
    await followTutorial(cluster, 'Set up backups');
    for (const name of names)
      for (let round = 1; round <= rounds; round++) missed.push(...(await runStep(cluster, name, round)));
  });
  assert.deepEqual(missed, []);
});
