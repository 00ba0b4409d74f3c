// SPDX-License-Identifier: MPL-2.0
// Tests networks that silently drop packets: which side detects it, how long that takes, and the state after recovery.
// Groups that tolerate a disconnected client have unknown allocations meanwhile, and their exact count afterward.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { machineSuite, type OnMachines } from './stage/suite.ts';
import type { AllocRow } from './stage/truth.ts';

const { scenario, nightlyScenario } = machineSuite();

scenario(
  'a client is cut off: lost, replaced, and its tasks end when the network is back',
  async ({ cluster, truth }) => {
    await cluster.run('web1', jobText('web1', { count: 6 }));
    await truth.settled({ web1: 6 });
    const far = truth.processes().filter(({ host }) => host === 'c2');
    cluster.client(2).cut();
    await cluster.untilStatus(cluster.client(2), 'down');
    await eventually('the tables have six again', waitTimeoutMs, async () =>
      (await truth.running('web1')).length === 6 ? true : undefined,
    );
    // The unreachable tasks keep running.
    const now = truth.pids();
    for (const { alloc, pid } of far) assert.equal(now.get(alloc), pid);
    cluster.client(2).heal();
    await cluster.untilStatus(cluster.client(2), 'ready');
    await truth.settled({ web1: 6 });
    for (const { alloc } of far) assert.equal(truth.pids().has(alloc), false, 'the old ones have ended');
  },
);

// In CI, the next scenario covers this.
nightlyScenario(
  'a job is stopped while a client is cut off: no task of it lives afterwards',
  async ({ cluster, truth }) => {
    await cluster.run('web3', jobText('web3', { count: 6 }));
    await truth.settled({ web3: 6 });
    cluster.client(3).cut();
    await cluster.untilStatus(cluster.client(3), 'down');
    await cluster.server.ok('job stop -detach web3');
    await eventually('those in reach have ended', waitTimeoutMs, () =>
      truth.processes().every(({ host }) => host === 'c3') ? true : undefined,
    );
    assert.ok(truth.processes().length > 0);
    cluster.client(3).heal();
    await truth.settled({ web3: 0 });
    assert.deepEqual(truth.processes(), []);
  },
);

scenario(
  'a job is stopped and purged in a cut that the server has not noticed',
  async ({ cluster, truth }) => {
    await cluster.run('web4', jobText('web4', { count: 6 }));
    await truth.settled({ web4: 6 });
    cluster.client(3).cut();
    await cluster.server.ok('job stop -detach -purge web4');
    await cluster.api.put('/v1/system/gc');
    await cluster.untilStatus(cluster.client(3), 'down');
    await cluster.api.put('/v1/system/gc');
    cluster.client(3).heal();
    await truth.settled({});
    await eventually('no task lives', waitTimeoutMs, () =>
      truth.processes().length === 0 ? true : undefined,
    );
  },
);

scenario(
  'answers are lost, questions arrive: client and server agree in the end',
  async ({ cluster, truth }) => {
    await cluster.run('web5', jobText('web5', { count: 6 }));
    await truth.settled({ web5: 6 });
    const heal = cluster.server.loseTowards(cluster.client(1));
    await cluster.untilStatus(cluster.client(1), 'down');
    heal();
    await cluster.untilStatus(cluster.client(1), 'ready');
    await truth.settled({ web5: 6 });
  },
);

// In CI, the first scenario covers this.
nightlyScenario('questions are lost, answers would arrive', async ({ cluster, truth }) => {
  await cluster.run('web6', jobText('web6', { count: 6 }));
  await truth.settled({ web6: 6 });
  const heal = cluster.client(1).loseTowards(cluster.server);
  await cluster.untilStatus(cluster.client(1), 'down');
  heal();
  await cluster.untilStatus(cluster.client(1), 'ready');
  await truth.settled({ web6: 6 });
});

scenario('half-open connections are noticed on both ends', async ({ cluster }) => {
  const node = await cluster.node(cluster.client(2));
  await cluster.server.ok(`node status -stats ${node.ID}`);
  cluster.client(2).cut();
  await cluster.untilStatus(cluster.client(2), 'down');
  // The server has dropped the connection, so a request to the node fails immediately with an error message.
  const answer = await eventually('the path is gone', waitTimeoutMs, async () => {
    const result = await cluster.server.serai(['operator', 'api', `/v1/client/stats?node_id=${node.ID}`]);
    return /No path to node/.test(result.stdout + result.stderr) ? result : undefined;
  });
  assert.doesNotMatch(answer.stdout + answer.stderr, /at .*\.ts:/);
  cluster.client(2).heal();
  await cluster.untilStatus(cluster.client(2), 'ready');
  await eventually('it answers again', waitTimeoutMs, async () => {
    const result = await cluster.server.serai(['operator', 'api', `/v1/client/stats?node_id=${node.ID}`]);
    return /CPUTicksConsumed/.test(result.stdout) ? true : undefined;
  });
});

scenario(
  'stop_on_client_after: a group that may not run unseen ends by itself',
  async ({ cluster, truth }) => {
    const group = 'disconnect {\n stop_on_client_after = "2s"\n }';
    await cluster.run('shy8', jobText('shy8', { count: 3, group }));
    await cluster.run('web8', jobText('web8', { count: 3 }));
    await truth.settled({ shy8: 3, web8: 3 });
    const rows = await truth.running('shy8');
    const away = new Set(rows.filter(({ NodeName }) => NodeName === 'c1').map(({ ID }) => ID));
    cluster.client(1).cut();
    await eventually('it ended out of reach', waitTimeoutMs, () =>
      truth.processes().every(({ alloc }) => !away.has(alloc)) ? true : undefined,
    );
    assert.ok(
      truth.processes().some(({ host }) => host === 'c1'),
      'others live on there',
    );
    cluster.client(1).heal();
    await cluster.untilStatus(cluster.client(1), 'ready');
    await truth.settled({ shy8: 3, web8: 3 });
  },
);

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

scenario('keep_original: the replacements stop, and the original processes keep running', async (on) => {
  const group = disconnect('lost_after = "1h"\n reconcile = "keep_original"');
  const { far, pids } = await cutOff(on, 'original', group);
  await replaced(on, 'original');
  const alive = await backWith(on, 'original');
  for (const { ID } of far) assert.equal(on.truth.pids().get(ID), pids.get(ID));
  assert.equal(alive.size, 6);
});

// In CI, integration/server/disconnect.test.ts covers this.
nightlyScenario('keep_replacement: the originals end', async (on) => {
  const group = disconnect('lost_after = "1h"\n reconcile = "keep_replacement"');
  const { far } = await cutOff(on, 'replacement', group);
  await replaced(on, 'replacement');
  const alive = await backWith(on, 'replacement');
  for (const { ID } of far) assert.equal(alive.has(ID), false);
});

// In CI, src/scheduler/reconcile/reconnect.test.ts covers this.
for (const reconcile of ['best_score', 'longest_running'])
  nightlyScenario(`${reconcile}: of each pair one stays`, async (on) => {
    const job = reconcile.replace('_', '-');
    await cutOff(on, job, disconnect(`lost_after = "1h"\n reconcile = "${reconcile}"`));
    await replaced(on, job);
    assert.equal((await backWith(on, job)).size, 6);
  });

// In CI, integration/server/disconnect.test.ts covers this.
nightlyScenario('replace = false: nothing is replaced, and all are there again', async (on) => {
  const { pids } = await cutOff(on, 'patient', disconnect('lost_after = "1h"\n replace = false'));
  assert.equal((await on.truth.allocsOf('patient')).length, 6);
  await backWith(on, 'patient');
  assert.deepEqual(on.truth.pids(), pids);
});

// In CI, integration/server/disconnect.test.ts covers this.
nightlyScenario('max_client_disconnect: the older words for it', async (on) => {
  await cutOff(on, 'older', 'max_client_disconnect = "1h"');
  await replaced(on, 'older');
  assert.equal((await backWith(on, 'older')).size, 6);
});

// In CI, integration/server/disconnect.test.ts covers this.
nightlyScenario(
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

// In CI, integration/server/disconnect.test.ts covers this.
nightlyScenario(
  'a job is stopped while some of it is unknown: no task of it lives afterwards',
  async (on) => {
    const { cluster, truth } = on;
    await cutOff(on, 'gone', disconnect('lost_after = "1h"'));
    await cluster.server.ok('job stop -detach gone');
    cluster.client(2).heal();
    await cluster.untilStatus(cluster.client(2), 'ready');
    await truth.settled({ gone: 0 });
    assert.deepEqual(truth.processes(), []);
  },
);
