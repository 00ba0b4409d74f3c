// SPDX-License-Identifier: MPL-2.0
// Opens the machines, snapshots and backups that each release left while its allocations ran (../../released/stored).
// ../released.test.ts does that for the first release.

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { lastRelease, oldProgram } from '../../released/old-program.ts';
import { ArchivedMachine } from '../../released/stored/machine.ts';
import { type Recipe, recipes } from '../../released/stored/recipes.ts';
import { archivePath } from '../../released/stored/state.ts';
import {
  backups,
  blog,
  listRunning,
  olderDefaults,
  shop,
  site,
  untilWhole,
  type Workload,
} from '../../released/stored/workloads.ts';
import { holds } from './stage/mesh.ts';
import { skipWithoutTutorialMachines } from './stage/tutorial.ts';

/** How each project is released from its files: the edit that keeps what an earlier release did by default, and its advice. */
const nextReleases = new Map<Workload, { directory: string; edit: string; advice: RegExp }>([
  [
    blog,
    {
      directory: 'blog',
      edit: `sed -i 's/^  worker:$/&\\n    restart: on-failure/' compose.yaml`,
      advice: /\* worker: has been restarted after a crash.*add "restart: on-failure"/,
    },
  ],
  [
    shop,
    {
      directory: 'shop',
      // The first release that changes a setting needs a value for each public name, even if that is its default.
      edit: `serai volume status -type=host | grep -q site ||
        { sed -i 's#:/site"#:/site:ro"#' compose.yaml; echo PORTS=802 >>.env; }`,
      advice: /\* web: \.\/site has been a read-only copy.*add ":ro"/,
    },
  ],
]);

/** The archives whose project is refused without its edit. */
const needEdits = ['0.3.0/running.tar.gz', '0.4.0/running.tar.gz', '0.6.0/adopted.tar.gz'];

/** The setting that is newer than an archive's cluster. */
const exemptions: Readonly<Record<string, string>> = {
  '0.2.0/running.tar.gz': 'confine-tenants',
  '0.3.0/running.tar.gz': 'confine-tenants',
  '0.4.0/running.tar.gz': 'confine-network',
  '0.6.0/adopted.tar.gz': 'confine-network',
};

const checkExemption = (machine: ArchivedMachine, setting: string | undefined): Promise<true> =>
  holds('the namespace has its exemption', async () => {
    const status = await machine.shell('serai namespace status default');
    assert.equal(/ExemptFrom += (\S+)/.exec(status)?.[1], setting);
  });

/** Releases the unchanged projects of the last release, with today's CLI and with its own. */
async function releaseUnchanged(machine: ArchivedMachine): Promise<void> {
  const preview = 'cd shop; export PORTS=803; serai compose up -p preview';
  await machine.shell('cd shop; serai compose up');
  await assert.rejects(machine.shell(preview), /site has been a read-only copy/);
  await machine.shell(`sed 's#:/site"#:/site:ro"#' shop/compose.yaml >shop/ro.yaml; ${preview} -f ro.yaml`);

  const old = `cd shop; ${oldProgram(lastRelease)} compose up`;
  await machine.shell(`export SERAI_COMPOSE_DEFAULTS=0.5.0; ${old}`);
  await assert.rejects(machine.shell(`export SERAI_COMPOSE_DEFAULTS=0.4.0; ${old}`), /pass -wait=false/);
}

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
    await checkExemption(machine, exemptions[archive]);

    if (workloads.includes(olderDefaults)) {
      await releaseUnchanged(machine);
      await untilSameAllocations();
    }

    // In CI, the restore of the cluster covers the volume's backup.
    if (workloads.includes(backups) && !skipUnlessNightly())
      await keepsData(`echo damaged >$(grep -l shop--data-canary /var/lib/serai/host_volumes/*/file)
        serai volume restore -yes shop--data`);

    for (const [project, { directory, edit, advice }] of nextReleases) {
      if (!workloads.includes(project)) continue;
      const enter = `cd ${directory}; echo PASSWORD=edited-canary >>.env`;
      if (needEdits.includes(archive))
        await assert.rejects(machine.shell(`${enter}; serai compose up`), advice);
      await keepsData(`${enter}; ${edit}; serai compose up`);
    }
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

/** These lie between archives that CI opens. Their migrations are in ../../conformance/stored-migrations.test.ts. */
const nightlyArchives = [
  '0.3.0/running.tar.gz',
  '0.4.0/running.tar.gz',
  '0.5.0/running.tar.gz',
  '0.6.0/adopted.tar.gz',
];

describe('stored machines', { skip: skipWithoutTutorialMachines('dockerd', 'jq'), concurrency: 3 }, () => {
  for (const [archive, recipe] of Object.entries<Recipe>(recipes)) {
    const workloads = Object.values(recipe).flat();
    const options = { skip: nightlyArchives.includes(archive) && skipUnlessNightly() };
    test(`${archive} continues its allocations, and restores and releases keep its data`, options, (t) =>
      openMachine(t, archive, workloads),
    );
    if (workloads.includes(backups))
      test(`the backups of ${archive} restore the cluster on an empty machine`, options, (t) =>
        restoreCluster(t, archive, workloads),
      );
  }
});
