// SPDX-License-Identifier: MPL-2.0
// Opens the machines, snapshots and backups that each release left while its allocations ran (../../released/stored).
// ../released.test.ts does that for the first release.

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { skipUnlessNightly } from '#testing';
import { ArchivedMachine } from '../../released/stored/machine.ts';
import { type Recipe, recipes } from '../../released/stored/recipes.ts';
import { archivePath } from '../../released/stored/state.ts';
import {
  backups,
  blog,
  listRunning,
  shop,
  site,
  untilWhole,
  type Workload,
} from '../../released/stored/workloads.ts';
import { holds } from './stage/mesh.ts';
import { skipWithoutTutorialMachines } from './stage/tutorial.ts';

/** Releases each project from its files, after the edits that keep what an earlier release did by default. */
const nextReleases = new Map<Workload, string>([
  [blog, `cd blog; sed -i 's/^  worker:$/&\\n    restart: on-failure/' compose.yaml; serai compose up`],
  [
    shop,
    `cd shop; sed -i 's/^PASSWORD=.*/PASSWORD=edited-canary/' .env
    serai volume status -type=host | grep -q site || sed -i 's#:/site"#:/site:ro"#' compose.yaml
    serai compose up`,
  ],
]);

async function openMachine(t: TestContext, archive: string, workloads: readonly Workload[]): Promise<void> {
  const machine = await ArchivedMachine.boot(t, archivePath(archive));
  const keepsData = async (script: string): Promise<void> => {
    await machine.shell(script);
    await untilWhole(machine, workloads);
  };
  const untilSameAllocations = (): Promise<true> =>
    holds('the stored allocations run', () => machine.shell(`${listRunning} | diff running.txt -`));

  await machine.withLog(async () => {
    await keepsData('serai up');
    await untilSameAllocations();
    if (workloads.includes(site))
      assert.equal(await machine.shell('cat /var/lib/serai/alloc/*/alloc/data/index.html'), 'start\nstart\n');

    await keepsData('serai var put later a=b; serai operator snapshot restore state.snap');
    await assert.rejects(machine.shell('serai var get later'), /not found/i);
    await untilSameAllocations();

    // In CI, the restore of the cluster covers the volume's backup.
    if (workloads.includes(backups) && !skipUnlessNightly())
      await keepsData(`echo damaged >$(grep -l shop--data-canary /var/lib/serai/host_volumes/*/file)
        serai volume restore -yes shop--data`);

    for (const [project, script] of nextReleases) if (workloads.includes(project)) await keepsData(script);
  });
}

async function restoreCluster(
  t: TestContext,
  archive: string,
  workloads: readonly Workload[],
): Promise<void> {
  const machine = await ArchivedMachine.boot(t, archivePath(archive), [
    'var/lib/offsite',
    'root/backup-setup.txt',
  ]);
  await machine.withLog(async () => {
    await machine.shell(
      "grep -o 'serai-recovery-\\w*' backup-setup.txt | serai restore -yes -key-file=- /var/lib/offsite/cluster",
    );
    await untilWhole(machine, workloads);
  });
}

describe('stored machines', { skip: skipWithoutTutorialMachines('dockerd', 'jq'), concurrency: 3 }, () => {
  for (const [archive, recipe] of Object.entries<Recipe>(recipes)) {
    const workloads = Object.values(recipe).flat();
    test(`${archive} continues its allocations, and restores and releases keep its data`, (t) =>
      openMachine(t, archive, workloads));
    if (workloads.includes(backups))
      test(`the backups of ${archive} restore the cluster on an empty machine`, (t) =>
        restoreCluster(t, archive, workloads));
  }
});
