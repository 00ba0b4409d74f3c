// SPDX-License-Identifier: MPL-2.0
// Tests draining a node: which allocations migrate, in what order and how often, and what the command prints meanwhile.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { type MachineSuite, machineSuite, type OnMachines } from './stage/suite.ts';

const { scenario, nightlyScenario }: MachineSuite = machineSuite({ heartbeatGrace: '60s' });

const migrateOne = 'migrate {\n max_parallel = 1\n min_healthy_time = "500ms"\n healthy_deadline = "20s"\n }';
/** Prefers the first client while it is eligible, so that all migrated allocations come from it. */
const preferFirst = 'affinity {\n attribute = "${node.unique.name}"\n value = "c1"\n weight = 100\n }';

async function onFirst({ truth }: OnMachines, job: string): Promise<readonly string[]> {
  return (await truth.running(job)).filter(({ NodeName }) => NodeName === 'c1').map(({ ID }) => ID);
}

scenario('allocations leave one after another, each moves once, system jobs go last', async (on) => {
  const { cluster, truth } = on;
  await cluster.run('web1', jobText('web1', { count: 3, job: preferFirst, group: migrateOne }));
  await cluster.run('agents1', jobText('agents1', { type: 'system' }));
  await truth.settled({ web1: 3, agents1: 3 });
  const before = await onFirst(on, 'web1');
  assert.ok(before.length >= 2, 'the job is on the node that is drained');
  const node = await cluster.node(cluster.client(1));

  const drain = cluster.server.follow(`node drain -enable -yes -deadline 60s ${node.ID}`);
  let fewest = 3;
  let systemWaited = true;
  await eventually('the drain is over', 60_000, async () => {
    // One read, because the last service allocation and the system job could both stop between two.
    const running = (await truth.allocs()).filter(({ ClientStatus }) => ClientStatus === 'running');
    const web = running.filter(({ JobID }) => JobID === 'web1');
    const agents = running.filter(({ JobID }) => JobID === 'agents1');
    fewest = Math.min(fewest, web.filter(({ DesiredStatus }) => DesiredStatus === 'run').length);
    const webLeft = web.some(({ NodeName }) => NodeName === 'c1');
    if (webLeft && !agents.some(({ NodeName }) => NodeName === 'c1')) systemWaited = false;
    return drain.alive ? undefined : true;
  });
  const said = (await drain.ended).stdout;
  assert.equal((await drain.ended).code, 0, said);
  assert.match(said, /marked all allocations for migration|drain strategy set/i, said);
  assert.match(said, /complete/, said);
  assert.ok(fewest >= 2, `never more than one away, but only ${fewest} were there`);
  assert.ok(systemWaited, 'system jobs go last');
  const after = await cluster.node(cluster.client(1));
  assert.deepEqual([after.Drain, after.SchedulingEligibility], [false, 'ineligible']);
  await truth.settled({ web1: 3, agents1: 2 });
  // Each migrated allocation was replaced exactly once.
  assert.equal((await truth.allocsOf('web1')).length, 3 + before.length);

  await cluster.server.ok(`node eligibility -enable ${node.ID}`);
  await truth.settled({ web1: 3, agents1: 3 });
});

// In CI, integration/server/nodes.test.ts covers this.
nightlyScenario('at the deadline everything that is left goes at once', async (on) => {
  const { cluster, truth } = on;
  // No allocation becomes healthy in time, so only the deadline migrates them.
  const slow = 'migrate {\n max_parallel = 1\n min_healthy_time = "50s"\n healthy_deadline = "60s"\n }';
  await cluster.run('web2', jobText('web2', { count: 4, job: preferFirst, group: slow }));
  await truth.settled({ web2: 4 });
  const before = await onFirst(on, 'web2');
  assert.ok(before.length >= 3);
  const node = await cluster.node(cluster.client(1));
  await cluster.server.ok(`node drain -enable -yes -detach -deadline 3s ${node.ID}`);
  await eventually('all have left', waitTimeoutMs, async () =>
    (await onFirst(on, 'web2')).length === 0 ? true : undefined,
  );
  await truth.settled({ web2: 4 });
  assert.equal((await truth.allocsOf('web2')).length, 4 + before.length);
  await cluster.server.ok(`node eligibility -enable ${node.ID}`);
});

scenario(
  '-force moves all at once; -ignore-system leaves system jobs; -keep-ineligible keeps away',
  async (on) => {
    const { cluster, truth } = on;
    await cluster.run('web3', jobText('web3', { count: 3, job: preferFirst, group: migrateOne }));
    await cluster.run('agents3', jobText('agents3', { type: 'system' }));
    await truth.settled({ web3: 3, agents3: 3 });
    const node = await cluster.node(cluster.client(1));
    const system = new Set((await truth.running('agents3')).map(({ ID }) => ID));
    await cluster.server.ok(`node drain -enable -yes -force -ignore-system ${node.ID}`);
    assert.deepEqual(await onFirst(on, 'web3'), []);
    await truth.settled({ web3: 3, agents3: 3 });
    assert.deepEqual(new Set((await truth.running('agents3')).map(({ ID }) => ID)), system);

    await cluster.server.ok(`node drain -disable -yes -keep-ineligible ${node.ID}`);
    assert.equal((await cluster.node(cluster.client(1))).SchedulingEligibility, 'ineligible');
    await cluster.server.ok(`node drain -disable -yes ${node.ID}`);
    await cluster.server.ok(`node eligibility -enable ${node.ID}`);
    assert.equal((await cluster.node(cluster.client(1))).SchedulingEligibility, 'eligible');
  },
);

// In CI, integration/server/nodes.test.ts covers this.
nightlyScenario('a drain that is ended leaves what has not moved', async (on) => {
  const { cluster, truth } = on;
  const never = 'migrate {\n max_parallel = 1\n min_healthy_time = "50s"\n healthy_deadline = "60s"\n }';
  await cluster.run('web4', jobText('web4', { count: 4, job: preferFirst, group: never }));
  await truth.settled({ web4: 4 });
  // A replacement that joins the deployment is healthy by the update block, and the next allocation would move.
  await eventually('the deployment is successful', waitTimeoutMs, async () => {
    const { Status } = await cluster.api.get<{ readonly Status: string }>('/v1/job/web4/deployment');
    return Status === 'successful' ? true : undefined;
  });
  const before = (await onFirst(on, 'web4')).length;
  const node = await cluster.node(cluster.client(1));
  await cluster.server.ok(`node drain -enable -yes -detach -deadline 1h ${node.ID}`);
  await eventually('one has moved', waitTimeoutMs, async () =>
    (await onFirst(on, 'web4')).length === before - 1 ? true : undefined,
  );
  await cluster.server.ok(`node drain -disable -yes ${node.ID}`);
  const after = await cluster.node(cluster.client(1));
  assert.deepEqual([after.Drain, after.SchedulingEligibility], [false, 'eligible']);
  await truth.settled({ web4: 4 });
  assert.equal((await onFirst(on, 'web4')).length, before - 1);
});
