// SPDX-License-Identifier: MPL-2.0
// Tests brief outages of agents, servers and networks: no node is marked down, and no task is affected.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { machineSuite } from './stage/suite.ts';

/** The time that clients have to send a heartbeat after a new leader takes over, in milliseconds. */
const failoverMs = 10_000;
// The long grace period tolerates any outage of under a minute, even on a busy machine.
const { scenario, nightlyScenario } = machineSuite({ heartbeatGrace: '60s', failoverMs });

// In CI, e2e/survive.test.ts covers this.
nightlyScenario(
  'tasks outlive their agent, and are found again before anybody misses it',
  async ({ cluster, truth }) => {
    await cluster.run('web2', jobText('web2', { count: 6 }));
    await truth.settled({ web2: 6 });
    const pids = truth.pids();
    await cluster.client(1).killAgent();
    await cluster.client(1).start();
    await eventually('a heartbeat was heard', waitTimeoutMs, async () =>
      cluster.client(1).output.includes('node registration complete') ? true : undefined,
    );
    await truth.settled({ web2: 6 });
    await sleep(2_000);
    await truth.settled({ web2: 6 });
    assert.deepEqual(truth.pids(), pids);
    assert.equal((await truth.allocsOf('web2')).length, 6);
  },
);

scenario('a cut that is over before anybody is missed moves nothing', async ({ cluster, truth }) => {
  await cluster.run('cut3', jobText('cut3', { count: 6 }));
  await truth.settled({ cut3: 6 });
  const pids = truth.pids();
  cluster.client(1).cut();
  await sleep(1_000);
  cluster.client(1).heal();
  await truth.settled({ cut3: 6 });
  assert.deepEqual(truth.pids(), pids);
});

scenario(
  'the server is killed: clients wait for it, no task is touched, the index goes on',
  async ({ cluster, truth }) => {
    await cluster.run('web5', jobText('web5', { count: 6 }));
    await truth.settled({ web5: 6 });
    const pids = truth.pids();
    for (let round = 0; round < 2; round++) {
      const index = cluster.api.index;
      await cluster.server.killAgent();
      await sleep(500);
      await cluster.server.start();
      await cluster.untilReady();
      assert.equal((await truth.allocsOf('web5')).length, 6);
      assert.ok(cluster.api.index >= index, `index went back: ${index} → ${cluster.api.index}`);
      // Wait past the new leader's failover timeout, by which every client has sent a heartbeat.
      await sleep((failoverMs + 1_000) * round);
      await truth.settled({ web5: 6 });
      assert.deepEqual(truth.pids(), pids);
    }
    await cluster.run('more5', jobText('more5', { count: 3 }));
    await truth.settled({ web5: 6, more5: 3 });
  },
);

scenario('the machine of the server dies, and clients find it again', async ({ cluster, truth }) => {
  await cluster.run('web6', jobText('web6', { count: 4 }));
  await truth.settled({ web6: 4 });
  const pids = truth.pids();
  // No connection is closed cleanly, so they all stay half-open.
  cluster.server.cut();
  await cluster.server.powerOff();
  await cluster.server.start();
  await cluster.untilReady();
  await truth.settled({ web6: 4 });
  await cluster.run('more6', jobText('more6', { count: 3 }));
  await truth.settled({ web6: 4, more6: 3 });
  for (const [alloc, pid] of pids) assert.equal(truth.pids().get(alloc), pid);
});
