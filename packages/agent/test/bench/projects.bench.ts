// SPDX-License-Identifier: MPL-2.0
// Compares a server that has 100 Compose projects with one that has 10. Each project has five services, an ingress
// route and ten releases. Both servers run in this process, with ten simulated clients and virtual time, and take turns.
// Every read follows a release, so that no cached result is current. Figures are medians of CPU time.

import * as api from '@serai/api';
import { must } from '#base';
import { canonicalizeJob } from '#model';
import { mockJob, mockProjectJob, mockRegistration, mockService, TestCluster, TestProject } from '#testing';
import { recordFigure } from './figures.ts';

const releases = 10;
const rounds = 15;
const Namespace = 'default';

const tagsOf = (project: string): string[] => [`ingress.host=${project}.test`, 'ingress.tls=off'];

/** Returns a project in which each release changes `web`. */
function projectJob(ID: string, release: number): api.Job {
  const { Driver, Config } = must(mockJob().TaskGroups?.[0]?.Tasks?.[0], 'task');
  const TaskGroups = ['web', 'api', 'db', 'cache', 'worker'].map((Name) => ({
    Name,
    Networks: [{ DynamicPorts: [{ Label: 'http' }] }],
    Services: [mockService({ Name: `${ID}-${Name}`, Tags: Name === 'web' ? tagsOf(ID) : [] })],
    Tasks: [
      {
        Name,
        Driver,
        Config,
        Env: { CODE: Name === 'web' ? `${release}` : '' },
        Resources: { CPU: 20, MemoryMB: 32 },
      },
    ],
  }));
  return canonicalizeJob({
    ID,
    Name: ID,
    Meta: { ...mockProjectJob('').Meta, compose_project: ID },
    TaskGroups,
  });
}

await using cleanup = new AsyncDisposableStack();

async function start(projects: number) {
  const cluster = await TestCluster.start({
    after: (stop: () => Promise<void>) => cleanup.defer(stop),
  } as never);
  const driver = new TestProject(cluster);
  for (let node = 0; node < 10; node++) await driver.addNode(node === 0 ? { 'serai.ingress': 'true' } : {});

  let count = 0;
  const release = async (id: string): Promise<void> => {
    await driver.ends(cluster.call(api.Project_Release, { Job: projectJob(id, count++) }));
    const Services = cluster.live(id).map((alloc) => {
      const { HostIP: Address, Value: Port } = must(alloc.AllocatedResources?.Shared.Ports?.[0], 'port');
      const Tags = alloc.TaskGroup === 'web' ? tagsOf(id) : [];
      return mockRegistration(alloc, { ServiceName: `${id}-${alloc.TaskGroup}`, Tags, Address, Port });
    });
    await cluster.call(api.ServiceRegistration_Upsert, { Services });
  };
  for (let round = 1; round <= releases; round++) {
    for (let project = 0; project < projects; project++) await release(`p${project}`);
    console.log(`${projects} projects have ${round} of ${releases} releases`);
  }
  return { cluster, release };
}

type Setup = Awaited<ReturnType<typeof start>>;

const actions: Readonly<Record<string, (setup: Setup, id: string) => Promise<unknown>>> = {
  'One release': ({ release }, id) => release(id),
  'One app, as for its page and `compose ps`': ({ cluster }, JobID) =>
    cluster.call(api.Project_Get, { JobID }),
  '`attention`': ({ cluster }) => cluster.call(api.Overview_Attention, { Namespace }),
  'The app list': ({ cluster }) => cluster.call(api.Project_List, { Namespace }),
  'The job list': ({ cluster }) => cluster.call(api.Job_Overview, { Namespace }),
  'The history of changes': ({ cluster }) => cluster.call(api.Overview_Changes, { Namespace }),
  'The list of operations': ({ cluster }) => cluster.call(api.Operation_List, { Namespace }),
};

async function cpuMs(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

const setups = [await start(10), await start(100)];
for (const [what, action] of Object.entries(actions)) {
  const samples = setups.map((): number[] => []);
  for (let round = 0; round < rounds; round++)
    for (const [at, setup] of setups.entries()) {
      const id = `p${round % 10}`;
      await setup.release(id);
      samples[at]?.push(await cpuMs(() => action(setup, id)));
    }
  const [peer = 0, value = 0] = samples.map((all) => all.sort((a, b) => a - b)[rounds >> 1]);
  console.log(`${what}: ${value.toFixed(2)} ms with 100 projects, ${peer.toFixed(2)} ms with 10`);
  recordFigure({ what, value, unit: 'ms', peer, peerName: 'With 10 projects' });
}
