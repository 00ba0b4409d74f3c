// SPDX-License-Identifier: MPL-2.0
// Upgrades a cluster from the last release to this version, one agent at a time, and goes back half way. Each server
// works with clients of the other version, and no task is restarted.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lastRelease, oldProgram } from '../../released/old-program.ts';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { lead } from './month/store/fault.ts';
import { Cluster } from './stage/cluster.ts';
import type { Host } from './stage/host.ts';
import { jobText } from './stage/job-text.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { Truth } from './stage/truth.ts';

/**
 * Restarting servers are unresponsive for a while, which must not cause tasks to be rescheduled. The failover timeout
 * equals the default.
 */
const patient = { heartbeatGrace: '2m', failoverMs: 300_000 } as const;

test(`a cluster supports a rolling upgrade from ${lastRelease} and a rollback`, {
  skip: skipWithoutMachines(),
}, async (t) => {
  const program = oldProgram(lastRelease);
  const cluster = await Cluster.start(2, 3, { program, ...patient });
  t.after(() => cluster.close());
  const truth = new Truth(cluster);
  await cluster.run('steady', jobText('steady', { type: 'system' }));
  await truth.settled({ steady: 2 });
  const pids = truth.pids();

  const change = async (host: Host, to: string | undefined): Promise<void> => {
    await host.stopAgent();
    host.program = to;
    await host.start();
    assert.match(
      await host.ok('version'),
      to === undefined ? /Commit|Installed/ : new RegExp(`^Serai v${lastRelease}\n`),
    );
  };
  /** Checks that common user operations work with the current mix of versions. */
  const works = async (name: string): Promise<void> => {
    await cluster.leader(waitTimeoutMs);
    await cluster.untilReady();
    await eventually('a job is taken', waitTimeoutMs, async () => {
      await cluster.run(name, jobText(name, { count: 2 }));
      return true;
    });
    await truth.settled({ steady: 2, [name]: 2 });
    const [alloc] = await truth.running(name);
    assert.equal(await cluster.server.ok(`alloc exec ${alloc?.ID} /bin/echo heard`), 'heard\n');
    await cluster.server.ok(`var put -force of/${name} key=${name}`);
    assert.match(await cluster.server.ok(`var get of/${name}`), new RegExp(`"key": "${name}"`));
    await cluster.server.ok(`job stop -purge -detach ${name}`);
    await truth.settled({ steady: 2, [name]: 0 });
    assert.deepEqual(truth.pids(), pids, 'tasks run on');
  };

  try {
    const [first] = cluster.servers as [Host, ...Host[]];
    await change(first, undefined);
    await first.ok('var put of/old-leader key=forwarded');
    await lead(first, cluster);
    for (const api of cluster.apis) await api.put('/v1/var/of/new-leader', { Items: { key: 'forwarded' } });
    for (const host of cluster.clients) await change(host, undefined);
    await works('mixed-servers');
    for (const host of [first, ...cluster.clients]) await change(host, program);
    await works('all-old');
    // Once all servers are upgraded, there is no way back.
    for (const host of cluster.servers) await change(host, undefined);
    await works('new-servers');
    for (const host of cluster.clients) await change(host, undefined);
    await works('all-new');
  } catch (error) {
    for (const host of cluster.hosts) t.diagnostic(`${host.name}:\n${host.output.slice(-6_000)}`);
    throw error;
  }
});
