// SPDX-License-Identifier: MPL-2.0
// Tests a machine that is cloned from the disk of another one, which keeps running.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { machineSuite } from './stage/suite.ts';

const { scenario } = machineSuite();

scenario('a copy runs nothing while the original lives, and takes its place afterwards', async (on) => {
  const { cluster, truth } = on;
  const original = cluster.client(1);
  const copy = cluster.client(3);
  await copy.powerOff();
  await cluster.untilStatus(copy, 'down');
  await cluster.run('web', jobText('web', { count: 4 }));
  await truth.settled({ web: 4 });
  const { ID } = await cluster.node(original);
  const pids = truth.pids();

  const restore = copy.takeDiskOf(original);
  await copy.start();
  await eventually('the copy says why it runs nothing', waitTimeoutMs, () =>
    /held by another agent/.test(copy.output) ? true : undefined,
  );
  assert.deepEqual(truth.pids(), pids, 'the tasks of the original were not touched, and run once');
  const { stdout } = await cluster.server.serai(`node status ${ID}`);
  assert.match(stdout, /Another agent with the identity of this node was refused/);

  await original.powerOff();
  await eventually('the node lives on the copy', waitTimeoutMs, async () =>
    (await cluster.nodes()).some((node) => node.ID === ID && node.Name === copy.name) ? true : undefined,
  );
  await truth.settled({ web: 4 });

  await copy.powerOff();
  restore();
  await original.start();
  await copy.start();
});
