// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  broadEgressGrants,
  featureAttribute,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  NetworkResource,
  Port,
  TaskState,
} from '@serai/api';
import { must, systemRandom } from '#base';
import { parseNamespace } from '#jobspec';
import { checkJobInNamespace, whyUnenforced } from '#model';
import {
  jobVersionOf,
  raiseSchemaVersion,
  replaceGlobalAcl,
  upsertJob,
  upsertNamespaces,
  upsertPlanResults,
} from '#state';
import { mockAlloc, mockJob, mockNode, mockTaskGroup, NetworkState, TestCluster } from '#testing';
import { egressView } from './egress-view.ts';
import { judgeOutside } from './explain-outside.ts';

const source =
  'name = "red"\negress {\n internet = false\n allow {\n to = "10.0.0.5"\n ports = [5432, "80-81"]\n }\n}';
const strict = parseNamespace({ source, filename: 'red.hcl', json: false }, systemRandom);
const plain = (Name: string): Namespace => make(Namespace, { Name });

test('the rules start with the upgrade of all servers, which grants what confined jobs had', () => {
  const state = new NetworkState();
  state.write((tx) => {
    tx.put('schema', { Version: 1, Release: '0.6.0' });
    upsertNamespaces(tx, [plain('red'), plain('blue')]);
    tx.put('jobVersions', jobVersionOf({ ...mockJob(), Namespace: 'red', ConfinedAs: 1 }));
    tx.put('jobVersions', jobVersionOf({ ...mockJob(), Namespace: 'blue' }));
  });
  const isEnforced = (): boolean => egressView(state.snapshot, 'n1', { hosts: [], ports: [] }).IsEnforced;
  assert.equal(isEnforced(), false);
  state.write((tx) => raiseSchemaVersion(tx, '0.7.0'));
  assert.deepEqual(
    [isEnforced(), ...['red', 'blue'].map((name) => state.snapshot.namespace(name)?.Egress)],
    [true, { Allow: broadEgressGrants, ConfinedOnly: true }, undefined],
  );
});

test("a file's block binds all jobs, and an update without one keeps it", () => {
  const state = new NetworkState();
  state.write((tx) => raiseSchemaVersion(tx, '0.7.0'));
  for (const namespace of [strict, plain('red')]) state.write((tx) => upsertNamespaces(tx, [namespace]));
  assert.deepEqual(state.snapshot.namespace('red')?.Egress, {
    Internet: false,
    Allow: [{ To: '10.0.0.5', Ports: ['5432', '80-81'] }],
    ConfinedOnly: false,
  });
});

test("a mode that can't enforce the rules is refused under a block, and such a node is named", () => {
  const job = mockJob();
  const group = job.TaskGroups?.[0] ?? assert.fail();
  const inCni = {
    ...job,
    TaskGroups: [{ ...group, Networks: [make(NetworkResource, { Mode: 'cni/lan' })] }],
  };
  assert.match(
    checkJobInNamespace(inCni, strict).join(),
    /can't be enforced with the network mode "cni\/lan"/,
  );
  assert.deepEqual([checkJobInNamespace(inCni, plain('red')), checkJobInNamespace(job, strict)], [[], []]);
  const onNode = (Attributes: Record<string, string>) =>
    whyUnenforced({ ...mockNode(), Attributes }, group, true);
  assert.match(onNode({}) ?? '', /nftables/);
  assert.match(onNode(featureAttribute('egressRules')) ?? '', /cgroup v2/);
  assert.equal(
    onNode({ ...featureAttribute('egressRules'), ...featureAttribute('hostEgressRules') }),
    undefined,
  );
});

const noServers = { hosts: [], ports: [] };

/** Returns an upgraded cluster with the nodes n1 and n2, and a group in cluster mode of the namespace `red` on n1. */
function clusterWithRed(): NetworkState {
  const state = new NetworkState();
  state.write((tx) => raiseSchemaVersion(tx, '0.7.0'));
  state.write((tx) => upsertNamespaces(tx, [plain('red')]));
  for (const id of ['n1', 'n2']) state.join(id);
  state.run('n1', 'red', 'app');
  return state;
}

test("a static port in another node's network is the namespace's own only while its task listens there", () => {
  const ownPorts = (task: Partial<TaskState>): string[] => {
    const state = clusterWithRed();
    const ReservedPorts = [make(Port, { Label: 'db', Value: 5432 })];
    const TaskGroups = [mockTaskGroup({ Networks: [make(NetworkResource, { ReservedPorts })] })];
    const given = mockJob({ ID: 'db', Namespace: 'red', TaskGroups });
    const job = state.write((tx) =>
      upsertJob(tx, { job: given, submission: null, evals: [], trackedVersions: 6 }),
    );
    const base = mockAlloc({ Job: job, NodeID: 'n2', ClientStatus: 'running' });
    const resources = must(base.AllocatedResources, 'resources');
    const Ports = [{ Label: 'db', Value: 5432, To: 0, HostIP: '10.0.0.2', IgnoreCollision: false }];
    const alloc = {
      ...base,
      AllocatedResources: { ...resources, Tasks: {}, Shared: { ...resources.Shared, Ports } },
      TaskStates: { web: { ...make(TaskState, { State: 'running' }), ...task } },
    };
    const result = {
      nodeUpdate: new Map(),
      nodePreemptions: new Map(),
      deployment: null,
      deploymentUpdates: [],
      nodeAllocation: new Map([['n2', [alloc]]]),
    };
    state.write((tx) => upsertPlanResults(tx, { result, job, evalId: '', nowNs: 1 }));
    const all = egressView(state.snapshot, 'n1', noServers).Policies?.[0]?.OwnPorts ?? [];
    return all.flatMap(({ Address, Port, Protocol }) =>
      Address === '10.0.0.2' ? `${Port}/${Protocol}` : [],
    );
  };
  assert.deepEqual(ownPorts({}), []);
  assert.deepEqual(ownPorts({ Listeners: ['5432/tcp', '22/tcp'] }), ['5432/tcp']);
  assert.deepEqual(ownPorts({ Listeners: ['5432/tcp'], State: 'pending' }), []);
});

test("before all servers are upgraded, a user's block is refused, but a replicated one stops no replication", async (t) => {
  const old = { Version: 1, Release: '0.6.0' };
  const state = new NetworkState();
  state.write((tx) => tx.put('schema', old));
  state.write((tx) => replaceGlobalAcl(tx, { namespaces: [strict] }));
  assert.deepEqual(state.snapshot.namespace('red')?.Egress, strict.Egress);

  const cluster = await TestCluster.start(t);
  await cluster.server.context.writes.write('downgrade', (tx) => tx.put('schema', old));
  await assert.rejects(
    cluster.call(Namespace_UpsertNamespaces, { Namespaces: [strict] }),
    /upgrade all servers first/,
  );
});

test("a node's public addresses are not the internet, and the ingress is open there with its TCP routes", () => {
  const state = clusterWithRed();
  const Attributes = { 'serai.ingress': 'true', 'unique.network.public-addresses': '203.0.113.7,0.0.0.0/0' };
  state.write((tx) => {
    tx.put('nodes', { ...must(tx.node('n2'), 'node'), Attributes });
    for (const Name of ['tcp:5432', 'tcp:4647', 'shop.example.com'])
      tx.put('ingressHosts', { Name, Namespace: 'blue', JobID: 'db', CreateIndex: 1, ModifyIndex: 1 });
  });
  const { NodeAddresses, Ingresses } = egressView(state.snapshot, 'n1', { hosts: [], ports: [4647] });
  assert.deepEqual(
    NodeAddresses?.filter((each) => /^(203|0)\./.test(each)),
    ['203.0.113.7'],
  );
  assert.deepEqual(
    Ingresses?.flatMap(({ Address, Port }) => (Address === '203.0.113.7' ? Port : [])),
    [80, 443, 5432],
  );
});

test('the nodes share the large parts of their views', () => {
  const state = clusterWithRed();
  state.run('n2', 'red', 'app');
  const { snapshot } = state;
  const [a, b] = ['n1', 'n2'].map((id) => egressView(snapshot, id, noServers));
  assert.equal(a?.NodeAddresses, b?.NodeAddresses);
  assert.equal(a?.Policies?.[0]?.OwnPorts, b?.Policies?.[0]?.OwnPorts);
});

test("an explanation knows the node's addresses, container networks, resolvers and catalog", () => {
  const state = clusterWithRed();
  const alloc = state.run('n1', 'red', 'app');
  const confined = { ...alloc, Job: { ...must(alloc.Job, 'job'), ConfinedAs: 1 } };
  const Attributes = {
    ...featureAttribute('egressRules'),
    'unique.serai.egress.task_networks': '172.17.0.0/16',
    'unique.serai.egress.resolvers': '10.9.0.2',
    'unique.serai.egress.local_ports': '8500',
    'unique.serai.egress.private_addresses': '10.3.0.7',
    'driver.docker.bridge_ip': '172.17.0.1',
  };
  state.write((tx) => tx.put('nodes', { ...must(tx.node('n1'), 'node'), Attributes }));
  const judge = (host: string, port: number) =>
    judgeOutside(state.snapshot, confined, { host, port, servers: noServers });
  const own = '192.168.0.100';
  assert.deepEqual(
    [judge('10.9.0.2', 53), judge('10.9.0.2', 22), judge(own, 8500), judge(own, 22)].map(([is]) => is),
    [true, false, true, false],
  );
  assert.match(judge('172.17.0.2', 80)[1], /container networks/);
  for (const address of ['172.17.0.1', '10.3.0.7']) {
    assert.match(judge(address, 5432)[1], /is an address of a node.* -allow=nodes:5432 /);
    assert.ok(judge(address, 8500)[0]);
  }
});
