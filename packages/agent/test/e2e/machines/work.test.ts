// SPDX-License-Identifier: MPL-2.0
// Workloads whose machines and agents fail: services, canary updates and batch, dispatched and periodic jobs. Also
// covers what users inspect meanwhile, which the server forwards into a client's network.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { jobText } from './stage/job-text.ts';
import { machineSuite } from './stage/suite.ts';
import { mark } from './stage/truth.ts';

const { scenario, nightlyScenario } = machineSuite();

// In CI, integration/server/nodes.test.ts covers this.
nightlyScenario('a machine that dies is replaced, and comes back empty', async ({ cluster, truth }) => {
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

interface DeploymentRow {
  readonly ID: string;
  readonly Status: string;
  readonly JobVersion: number;
  readonly TaskGroups: Readonly<
    Record<string, { readonly HealthyAllocs: number; readonly DesiredCanaries: number }>
  >;
}

scenario(
  'a machine dies between canaries and promotion: the update ends with exactly the count',
  async (on) => {
    const { cluster, truth } = on;
    const update =
      'update {\n max_parallel = 2\n canary = 2\n min_healthy_time = "100ms"\n healthy_deadline = "30s"\n }';
    await cluster.run('site', jobText('site', { count: 6, update }));
    await truth.settled({ site: 6 });
    await cluster.run('site', jobText('site', { count: 6, update, version: '2' }));
    const deployment = await eventually('canaries are healthy', waitTimeoutMs, async () => {
      const all = await cluster.api.get<readonly DeploymentRow[]>('/v1/job/site/deployments');
      return all.find(
        ({ JobVersion, TaskGroups }) => JobVersion === 1 && TaskGroups['g']?.HealthyAllocs === 2,
      );
    });
    await cluster.client(3).powerOff();
    await cluster.untilStatus(cluster.client(3), 'down');
    await eventually('two healthy canaries and six old ones', waitTimeoutMs, async () => {
      const rows = await truth.running('site');
      const canaries = rows.filter(({ JobVersion }) => JobVersion === 1).length;
      return canaries === 2 && rows.length === 8 ? true : undefined;
    });
    await eventually('the promotion is taken', waitTimeoutMs, async () =>
      (await cluster.server.serai(`deployment promote -detach ${deployment.ID}`)).code === 0
        ? true
        : undefined,
    );
    await eventually('the deployment is successful', waitTimeoutMs, async () => {
      const { Status } = await cluster.api.get<DeploymentRow>(`/v1/deployment/${deployment.ID}`);
      return Status === 'successful' ? true : undefined;
    });
    await truth.settled({ site: 6 });
    assert.ok((await truth.running('site')).every(({ JobVersion }) => JobVersion === 1));
    await cluster.client(3).start();
    await truth.settled({ site: 6 });
  },
);

const shortJob = (name: string, head: string, script: string): string => `job "${name}" {
  type = "batch"
  ${head}
  group "g" {
    task "work" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}, "${mark}"]
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}
`;

interface JobRow {
  readonly ID: string;
  readonly ParentID: string;
  readonly Status: string;
}

scenario(
  'dispatched and periodic jobs spread over the clients, and each runs once',
  async ({ cluster, truth }) => {
    await cluster.run(
      'mail',
      shortJob('mail', 'parameterized {\n meta_required = ["to"]\n }', 'echo "to $NOMAD_META_to"'),
    );
    await cluster.run('tick', shortJob('tick', 'periodic {\n crons = ["*/2 * * * * * *"]\n }', 'echo tick'));
    for (let i = 0; i < 4; i++) await cluster.server.ok(`job dispatch -detach -meta to=user${i} mail`);
    await eventually('all have run', waitTimeoutMs, async () => {
      const jobs = await cluster.api.get<readonly JobRow[]>('/v1/jobs');
      const dead = (parent: string): number =>
        jobs.filter(({ ParentID, Status }) => ParentID === parent && Status === 'dead').length;
      return dead('mail') === 4 && dead('tick') >= 2 ? true : undefined;
    });
    await cluster.server.ok('job stop -detach tick');
    const rows = (await truth.allocs()).filter(({ JobID }) => /^(mail|tick)\//.test(JobID));
    const perJob = Map.groupBy(rows, ({ JobID }) => JobID);
    for (const [job, allocs] of perJob) assert.equal(allocs.length, 1, `${job} ran once`);
    await truth.settled({});
  },
);

scenario(
  'a batch job whose machine dies is done again elsewhere, what was done is not',
  async ({ cluster, truth }) => {
    await cluster.run('quick', shortJob('quick', '', 'echo done'));
    await eventually('it is done', waitTimeoutMs, async () =>
      (await truth.allocsOf('quick')).some(({ ClientStatus }) => ClientStatus === 'complete')
        ? true
        : undefined,
    );
    await cluster.run('long', jobText('long', { type: 'batch', count: 3 }));
    await truth.settled({ long: 3 });
    await cluster.client(1).powerOff();
    await cluster.untilStatus(cluster.client(1), 'down');
    await truth.settled({ long: 3 });
    await cluster.client(1).start();
    await truth.settled({ long: 3 });
    assert.equal((await truth.allocsOf('quick')).length, 1);
  },
);

scenario('logs and files of a task, from the server and from another client', async ({ cluster, truth }) => {
  const script =
    'n=0; while true; do n=$((n+1)); echo $n > $NOMAD_TASK_DIR/new; mv $NOMAD_TASK_DIR/new $NOMAD_TASK_DIR/n; echo "line $n"; sleep 0.1; done';
  await cluster.run('talk', shortJob('talk', '', script));
  const alloc = await eventually('it runs', waitTimeoutMs, async () => (await truth.running('talk'))[0]);
  const others = cluster.clients.filter(({ name }) => name !== alloc.NodeName);
  await eventually('it has printed', waitTimeoutMs, async () =>
    /line 2\n/.test(await cluster.server.ok(`alloc logs ${alloc.ID}`)) ? true : undefined,
  );
  for (const host of [cluster.server, ...others]) {
    assert.match(await host.ok(`alloc logs ${alloc.ID}`), /^line 1\nline 2\n/);
    assert.match(await host.ok(`alloc fs ${alloc.ID} work/local/n`), /^\d+/);
  }
  const exec = await cluster.server.ok([
    'alloc',
    'exec',
    alloc.ID,
    '/bin/sh',
    '-c',
    'echo in $NOMAD_TASK_NAME',
  ]);
  assert.match(exec, /^in work$/m);
  assert.equal((await cluster.server.serai(['alloc', 'exec', alloc.ID, '/bin/sh', '-c', 'exit 7'])).code, 7);
  const follow = cluster.server.follow(`alloc logs -f ${alloc.ID}`);
  await follow.until(/line 5\n/);
  // The stream closes when its client becomes unreachable, and reports the reason.
  const home = cluster.clients.find(({ name }) => name === alloc.NodeName);
  assert.ok(home);
  home.cut();
  const ended = await Promise.race([
    follow.ended,
    new Promise<undefined>((resolve) => setTimeout(resolve, waitTimeoutMs, undefined).unref()),
  ]);
  home.heal();
  assert.ok(ended, 'a stream over a dead connection ends');
  assert.doesNotMatch(ended.stderr, /\.ts:\d+/);
  await cluster.untilReady();
});
