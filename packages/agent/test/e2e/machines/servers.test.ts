// SPDX-License-Identifier: MPL-2.0
// Three servers on separate machines, whose leader is killed, frozen and partitioned. Requests keep working, no
// acknowledged write is lost, and tasks are unaffected. `npm run scenario month -- store` runs the long version.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { seededRandom } from '#base';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { Cluster } from './stage/cluster.ts';
import type { Host } from './stage/host.ts';
import { jobText } from './stage/job-text.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { RegisterUsers } from './stage/registers.ts';
import { Truth } from './stage/truth.ts';

const skip = skipWithoutMachines();

let cluster: Cluster | undefined;
before(async () => {
  if (skip === false) cluster = await Cluster.start(1, 3);
});
after(async () => {
  await cluster?.close();
});

test('the client history is linearizable across leader changes, and tasks keep running', {
  skip,
}, async (t) => {
  assert.ok(cluster);
  const { servers, apis } = cluster;
  try {
    await cluster.run('web', jobText('web', { count: 2 }));
    const truth = new Truth(cluster);
    await truth.settled({ web: 2 });
    const pids = truth.pids();
    const users = new RegisterUsers(apis, { users: 16, random: (user) => seededRandom(`servers/${user}`) });
    const faults: readonly ((leader: Host) => Promise<() => Promise<void> | void>)[] = [
      async (leader) => {
        await leader.killAgent();
        return () => leader.start();
      },
      async (leader) => {
        leader.cut();
        return () => leader.heal();
      },
    ];
    for (const fault of faults) {
      const leader = await cluster.leader(waitTimeoutMs);
      const mend = await fault(leader);
      await eventually('another one leads and writes', waitTimeoutMs, async () => {
        const next = await cluster?.leader(waitTimeoutMs, leader);
        const since = performance.now();
        await eventually('a write is answered', waitTimeoutMs, () => users.firstBegunAfter(since));
        return next;
      });
      await mend();
    }
    const { figures, violations } = await users.stop();
    t.diagnostic(
      `${figures.operations} operations, ${figures.perSecond}/s, ${figures.unanswered} without an answer`,
    );
    assert.ok(figures.operations > 100);
    assert.equal(figures.unchecked, 0);
    assert.deepEqual(violations, []);
    assert.deepEqual(truth.pids(), pids, 'no task was touched');
  } catch (error) {
    for (const { name, output } of servers)
      t.diagnostic(`${name}:\n${output.split('\n').slice(-40).join('\n')}`);
    throw error;
  }
});
