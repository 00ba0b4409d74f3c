// SPDX-License-Identifier: MPL-2.0
// Tests networks that silently drop packets: which side detects it, how long that takes, and the state after recovery.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { machineSuite } from './stage/suite.ts';

const { scenario } = machineSuite();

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

scenario(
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

scenario('questions are lost, answers would arrive', async ({ cluster, truth }) => {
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
