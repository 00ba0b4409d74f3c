// SPDX-License-Identifier: MPL-2.0
// Runs the first version of each plan case on a node of its own, plans the second, and describes the plan.

import type { FieldDiff, JobDiff, Node, ObjectDiff, PlanAnnotations } from '@serai/api';
import { mockNode } from '#testing';
import type { Facts } from '../nomad/compare.ts';
import { type Cluster, mapLimited, type Response } from './cluster.ts';
import { planCases } from './plan-cases.ts';
import { largeNode, SimulatedNode } from './simulated-node.ts';

interface PlanResponse {
  readonly Annotations: PlanAnnotations | null;
  readonly FailedTGAllocs: object | null;
  readonly Diff: JobDiff;
}

const plugins = ['bridge', 'firewall', 'host-local', 'loopback', 'portmap', 'consul-cni'];
const versions = ['consul.version', 'vault.version', ...plugins.map((name) => `plugins.cni.version.${name}`)];

/** Returns a node that has everything that the samples ask for. */
function equippedNode(datacenter: string): Node {
  const { NodeResources: resources } = largeNode(datacenter, 'a');
  const [driver] = Object.values(mockNode().Drivers ?? {});
  const [network] = resources?.Networks ?? [];
  const [nodeNetwork] = resources?.NodeNetworks ?? [];
  const [address] = nodeNetwork?.Addresses ?? [];
  const Instances = ['0', '1'].map((ID) => ({ ID, Healthy: true, HealthDescription: '', Locality: null }));
  const volumes = ['shared', 'shared2', 'shared[0]'].map((Name) => [
    Name,
    { Name, Path: '/v', ReadOnly: false },
  ]);
  return largeNode(datacenter, 'a', {
    Attributes: {
      ...Object.fromEntries(versions.map((name) => [name, '1.20.0'])),
      'driver.docker': '1',
      'driver.podman': '1',
      'consul.connect': 'true',
      'consul.grpc': '8502',
      'consul.dns.port': '8600',
      'os.signals': 'SIGHUP,SIGUSR1',
      'mesh.builtin': 'true',
      'plugins.secrets.nomad.version': '1.0.0',
      'plugins.secrets.vault.version': '1.0.0',
    },
    Drivers: { docker: driver, podman: driver },
    HostVolumes: Object.fromEntries(volumes),
    HostNetworks: { public: { Name: 'public', CIDR: '', Interface: 'eth0', ReservedPorts: '' } },
    NodeResources: {
      ...resources,
      Networks: [network, { ...network, Mode: 'bridge', Device: '', CIDR: '', IP: '' }],
      NodeNetworks: [
        { ...nodeNetwork, Addresses: [address, { ...address, Alias: 'public' }] },
        { ...nodeNetwork, Mode: 'bridge', Device: '', Addresses: null },
      ],
      Devices: [{ Vendor: 'nvidia', Type: 'gpu', Name: 'new', Instances, Attributes: null }],
    },
  } as Partial<Node>);
}

/** Returns the facts of each plan, by case name. */
export async function runPlans(cluster: Cluster): Promise<Record<string, Facts[]>> {
  const groups = [...Map.groupBy(planCases(), ({ before }) => JSON.stringify(before)).values()];
  const jobs = await mapLimited([...groups.entries()], async ([at, cases]) => {
    const ID = `plans-${at}`;
    const named = (job: unknown): unknown => ({
      ...JSON.parse(JSON.stringify(job).replaceAll('"plans"', `"${ID}"`)),
      ID,
    });
    const node = new SimulatedNode(cluster, equippedNode(ID));
    await node.connect();
    return {
      ID,
      named,
      cases,
      node,
      first: await cluster.http('PUT jobs', { Job: named(cases[0]?.before) }),
    };
  });
  await cluster.idle();
  await mapLimited(jobs, ({ node }) => node.sync());
  await cluster.idle();
  const seen = await mapLimited(jobs, async ({ ID, named, cases, first }) => {
    const all: [string, Facts[]][] = [];
    for (const { name, after } of cases) {
      const facts =
        first.status === 200
          ? planFacts(await cluster.http(`PUT job/${ID}/plan`, { Job: named(after), Diff: true }), name)
          : { result: 'first version rejected', message: first.text };
      // Numbers of jobs change with the schema.
      all.push([name, [JSON.parse(JSON.stringify(facts).replaceAll(ID, 'plans'))]]);
    }
    return all;
  });
  return Object.fromEntries(seen.flat());
}

function planFacts({ value: plan, text }: Response<PlanResponse>, name: string): Facts {
  if (!plan) return { result: 'rejected', message: text };
  const updates = Object.entries(plan.Annotations?.DesiredTGUpdates ?? {}).flatMap(([group, counts]) =>
    Object.entries(counts ?? {}).flatMap(([kind, count]) => (count ? [`${group} ${kind} ${count}`] : [])),
  );
  const field = name.split(/[ .]/).at(-1)?.toLowerCase();
  const groups = plan.Diff.TaskGroups ?? [];
  const tasks = groups.flatMap(({ Tasks }) => Tasks ?? []);
  return {
    result: updates.sort().join(', ') + (plan.FailedTGAllocs ? ', not placed' : ''),
    labels: tasks
      .flatMap(({ Name, Annotations }) => (Annotations ? [`${Name} ${Annotations}`] : []))
      .join(', '),
    // The products arrange a diff differently, so only the changed field's own lines are compared.
    shown: [plan.Diff, ...groups, ...tasks]
      .flatMap(changedFields)
      .flatMap(({ Name, Old, New }) =>
        Name.toLowerCase().split('[')[0] === field ? [`${Old} => ${New}`] : [],
      )
      .sort()
      .join(', '),
  };
}

function changedFields({ Fields, Objects }: Pick<ObjectDiff, 'Fields' | 'Objects'>): FieldDiff[] {
  return [...(Fields ?? []).filter(({ Type }) => Type !== 'None'), ...(Objects ?? []).flatMap(changedFields)];
}
