// SPDX-License-Identifier: MPL-2.0
// Tests machine and agent failures: what is replaced, what keeps running, and that nothing is duplicated after
// recovery.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { machineSuite } from './stage/suite.ts';

const { scenario } = machineSuite();

scenario('a machine that dies is replaced, and comes back empty', async ({ cluster, truth }) => {
  await cluster.run('web1', jobText('web1', { count: 6 }));
  await cluster.run('agents1', jobText('agents1', { type: 'system' }));
  await truth.settled({ web1: 6, agents1: 3 });
  const kept = new Set(
    (await truth.running('web1')).flatMap(({ ID, NodeName }) => (NodeName === 'c2' ? [] : [ID])),
  );
  const pids = truth.pids();

  await cluster.client(2).powerOff();
  await cluster.untilStatus(cluster.client(2), 'down');
  await truth.settled({ web1: 6, agents1: 2 });
  const lost = (await truth.allocs()).filter(({ ClientStatus }) => ClientStatus === 'lost');
  assert.equal(lost.filter(({ NodeName }) => NodeName !== 'c2').length, 0, 'only what was there is lost');
  for (const id of kept) assert.equal(truth.pids().get(id), pids.get(id), 'others were not touched');

  await cluster.client(2).start();
  await cluster.untilStatus(cluster.client(2), 'ready');
  await truth.settled({ web1: 6, agents1: 3 });
  for (const id of kept) assert.equal(truth.pids().get(id), pids.get(id), 'others were not touched');
});

scenario('an agent that is missed too long: its tasks end when it is back', async ({ cluster, truth }) => {
  await cluster.run('web3', jobText('web3', { count: 6 }));
  await truth.settled({ web3: 6 });
  await cluster.client(3).killAgent();
  await cluster.untilStatus(cluster.client(3), 'down');
  await eventually('the tables have six again', waitTimeoutMs, async () =>
    (await truth.running('web3')).length === 6 ? true : undefined,
  );
  // Nothing can stop the old tasks now.
  assert.ok(truth.processes().some(({ host }) => host === 'c3'));
  await cluster.client(3).start();
  await truth.settled({ web3: 6 });
});

scenario('a task that is killed is started again in its place', async ({ cluster, truth }) => {
  await cluster.run('web4', jobText('web4', { count: 3 }));
  await truth.settled({ web4: 3 });
  const before = truth.processes();
  for (const { pid } of before) process.kill(pid, 'SIGKILL');
  await eventually('other processes live', waitTimeoutMs, () =>
    truth.processes().filter(({ pid }) => !before.some((old) => old.pid === pid)).length === 3
      ? true
      : undefined,
  );
  await truth.settled({ web4: 3 });
  assert.deepEqual(new Set(truth.pids().keys()), new Set(before.map(({ alloc }) => alloc)));
});
