// SPDX-License-Identifier: MPL-2.0
// Tests groups that tolerate a disconnected client: their allocations are unknown during the outage, and the exact
// count is restored on reconnect.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { machineSuite, type OnMachines } from './stage/suite.ts';
import type { AllocRow } from './stage/truth.ts';

const { scenario } = machineSuite();

const disconnect = (lines: string): string => `disconnect {\n ${lines}\n }`;

interface Away {
  /** The allocations on the disconnected client. */
  readonly far: readonly AllocRow[];
  readonly pids: ReadonlyMap<string, number>;
}

/** Runs the job on all three clients, disconnects one, and waits until its allocations are unknown. */
async function cutOff({ cluster, truth }: OnMachines, job: string, group: string): Promise<Away> {
  await cluster.run(job, jobText(job, { count: 6, group }));
  await truth.settled({ [job]: 6 });
  const far = (await truth.running(job)).filter(({ NodeName }) => NodeName === 'c2');
  const pids = truth.pids();
  assert.ok(far.length > 0);
  cluster.client(2).cut();
  await cluster.untilStatus(cluster.client(2), 'disconnected');
  await eventually('allocations are unknown', waitTimeoutMs, async () => {
    const rows = await truth.allocsOf(job);
    return rows.filter(({ ClientStatus }) => ClientStatus === 'unknown').length === far.length
      ? true
      : undefined;
  });
  return { far, pids };
}

async function replaced({ truth }: OnMachines, job: string): Promise<void> {
  await eventually('replacements run', waitTimeoutMs, async () =>
    (await truth.running(job)).length === 6 ? true : undefined,
  );
}

async function backWith(on: OnMachines, job: string): Promise<ReadonlySet<string>> {
  on.cluster.client(2).heal();
  await on.cluster.untilStatus(on.cluster.client(2), 'ready');
  await on.truth.settled({ [job]: 6 });
  return new Set(on.truth.pids().keys());
}

scenario('keep_original: the replacements go, the original processes have never stopped', async (on) => {
  const group = disconnect('lost_after = "1h"\n reconcile = "keep_original"');
  const { far, pids } = await cutOff(on, 'original', group);
  await replaced(on, 'original');
  const alive = await backWith(on, 'original');
  for (const { ID } of far) assert.equal(on.truth.pids().get(ID), pids.get(ID));
  assert.equal(alive.size, 6);
});

scenario('keep_replacement: the originals end', async (on) => {
  const group = disconnect('lost_after = "1h"\n reconcile = "keep_replacement"');
  const { far } = await cutOff(on, 'replacement', group);
  await replaced(on, 'replacement');
  const alive = await backWith(on, 'replacement');
  for (const { ID } of far) assert.equal(alive.has(ID), false);
});

for (const reconcile of ['best_score', 'longest_running'])
  scenario(`${reconcile}: of each pair one stays`, async (on) => {
    const job = reconcile.replace('_', '-');
    await cutOff(on, job, disconnect(`lost_after = "1h"\n reconcile = "${reconcile}"`));
    await replaced(on, job);
    assert.equal((await backWith(on, job)).size, 6);
  });

scenario('replace = false: nothing is replaced, and all are there again', async (on) => {
  const { pids } = await cutOff(on, 'patient', disconnect('lost_after = "1h"\n replace = false'));
  assert.equal((await on.truth.allocsOf('patient')).length, 6);
  await backWith(on, 'patient');
  assert.deepEqual(on.truth.pids(), pids);
});

scenario('max_client_disconnect: the older words for it', async (on) => {
  await cutOff(on, 'older', 'max_client_disconnect = "1h"');
  await replaced(on, 'older');
  assert.equal((await backWith(on, 'older')).size, 6);
});

scenario(
  'lost_after passes while nobody hears from the client: its tasks end when it is back',
  async (on) => {
    const { cluster, truth } = on;
    const { far } = await cutOff(on, 'late', disconnect('lost_after = "10s"'));
    await replaced(on, 'late');
    await eventually('the originals are lost', waitTimeoutMs, async () => {
      const rows = await truth.allocsOf('late');
      return far.every(({ ID }) => rows.find((row) => row.ID === ID)?.ClientStatus === 'lost')
        ? true
        : undefined;
    });
    await cluster.untilStatus(cluster.client(2), 'down');
    const alive = await backWith(on, 'late');
    for (const { ID } of far) assert.equal(alive.has(ID), false);
  },
);

scenario('a job is stopped while some of it is unknown: no task of it lives afterwards', async (on) => {
  const { cluster, truth } = on;
  await cutOff(on, 'gone', disconnect('lost_after = "1h"'));
  await cluster.server.ok('job stop -detach gone');
  cluster.client(2).heal();
  await cluster.untilStatus(cluster.client(2), 'ready');
  await truth.settled({ gone: 0 });
  assert.deepEqual(truth.processes(), []);
});
