// SPDX-License-Identifier: MPL-2.0
// Makes archives of recipes.ts with the released binaries, as root:
//   node packages/agent/test/released/stored/record.ts 0.6.0/running.tar.gz…

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { holds } from '../../e2e/machines/stage/mesh.ts';
import type { ReleasedVersion } from '../old-program.ts';
import { ArchivedMachine } from './machine.ts';
import { type Recipe, recipes } from './recipes.ts';
import { listRunning, untilWhole, type Workload } from './workloads.ts';

const known: Readonly<Record<string, Recipe>> = recipes;
const names = process.argv.slice(2);
assert.ok(
  names.length > 0 && names.every((name) => name in known),
  `name some of ${Object.keys(known).join(', ')}`,
);

/** Lists the allocations and deployments that are about to change. */
const listUnsettled = `serai operator api -X GET /v1/allocations |
    jq -r '.[] | select(.ClientStatus == "pending" or (.ClientStatus == "running" and .DesiredStatus != "run")).ID'
  serai operator api -X GET /v1/deployments | jq -r '.[] | select(.Status == "running" or .Status == "pending").ID'`;

async function follow(machine: ArchivedMachine, recipe: Recipe): Promise<void> {
  await machine.shell(`cp -r ${join(import.meta.dirname, 'home')}/. .`);
  const created: Workload[] = [];
  for (const [release, workloads] of Object.entries(recipe)) {
    if (created.length > 0) await machine.shell('serai down');
    await machine.install(release as ReleasedVersion);
    await machine.shell('serai up');
    for (const workload of workloads) {
      await machine.shell(workload.create);
      created.push(workload);
      await untilWhole(machine, created);
      await holds('nothing is changing', async () => assert.equal(await machine.shell(listUnsettled), ''));
    }
  }
  await machine.shell(`${listRunning} >running.txt; serai operator snapshot save state.snap`);
}

for (const name of names)
  test(`records ${name}`, async (t) => {
    const machine = await ArchivedMachine.boot(t);
    await machine.withLog(() => follow(machine, known[name] ?? {}));
    await machine.pack(join(import.meta.dirname, '..', name));
  });
