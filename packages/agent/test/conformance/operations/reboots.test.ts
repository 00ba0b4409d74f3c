// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { must, runToCompletion } from '#base';
import { admitIngressNode, ingressNodeAttribute } from '#state';
import { mockJob, mockSystemJob, mockTask, mockTaskGroup } from '#testing';
import { cleanUpDeadServers } from '../../../src/server/cluster/dead-servers.ts';
import { checkOwnAddress } from '../../../src/server/machines/own-address.ts';
import type { RebootData } from '../../../src/server/reboot/turn.ts';
import { planWorkloads } from '../../../src/server/reboot/workloads.ts';
import { replicatedScene } from '../backup/replicated-scene.ts';
import { addMachine } from '../backup/scene.ts';
import { rebootScene, service } from './reboot-scene.ts';

type Scene = Awaited<ReturnType<typeof rebootScene>>;

const all = ['node-0', 'node-1', 'node-2', 'a-server'];
const eligible = ['eligible', 'eligible', 'eligible'];
const untilFirstReboot = ({ cluster, rebooted }: Scene) => cluster.until(() => rebooted.length > 0, 60_000);

async function createToken({ call }: Scene, fields: Partial<api.ACLToken>): Promise<api.ACLToken> {
  const { Tokens } = await call(api.ACL_UpsertTokens, { Tokens: [api.make(api.ACLToken, fields)] });
  return must(Tokens?.[0], 'token');
}

test('machines reboot once each, with the leader last, although the leader changes', async (t) => {
  const scene = await rebootScene(t);
  const { cluster } = scene;
  const { Warnings, Operation } = await scene.request({ DryRun: true });
  assert.equal(Operation, null);
  assert.match(
    Warnings?.join('\n') ?? '',
    /^node-0: default\/db.web will be down, because it uses a host volume\na-server: Serai's API will be down.*$/,
  );

  const id = await scene.start();
  await assert.rejects(scene.request(), /is under way: run "serai operation follow/);
  for (const phase of ['drain', 'reboot']) {
    await cluster.until(() => (scene.row(id).Data as RebootData).Turn?.Phase === phase, 60_000, 500);
    await scene.restart();
  }

  assert.equal((await scene.end(id)).Error, '');
  assert.deepEqual(scene.rebooted, all);
  assert.deepEqual(scene.serving, [3, 3, 3]);
  assert.deepEqual(scene.eligibility(), eligible);
  assert.deepEqual(
    cluster.allocs('db').map(({ ClientStatus }) => ClientStatus),
    ['running'],
  );
  assert.equal(new Set(cluster.live('web').map(({ NodeID }) => NodeID)).size, 3);
});

test('a broken service, an ineligible node and one that is down stay as they are', async (t) => {
  const scene = await rebootScene(t);
  const { cluster, agents, call } = scene;
  for (const { node } of agents)
    node.outcome = ({ JobID }) =>
      JobID === 'broken' ? { status: 'pending' } : { status: 'running', healthy: true };
  await cluster.run(service('broken', { Count: 2 }), { AuthToken: scene.token });
  (await cluster.addNode()).goSilent();
  await cluster.advance(60_000);
  await call(api.Node_UpdateEligibility, { NodeID: agents[0].node.id, Eligibility: 'ineligible' });

  await assert.rejects(scene.request({ Machines: ['node-3'] }), /node-3 can't be rebooted: it is down/);
  const { Warnings, LeftOut } = await scene.request({ DryRun: true });
  assert.ok(Warnings?.includes('node-3 is left out, because it is down'));
  assert.deepEqual(LeftOut, ['node-3']);
  assert.equal((await scene.end(await scene.start())).Error, '');
  assert.deepEqual(scene.rebooted, all);
  assert.deepEqual(scene.eligibility(), ['ineligible', 'eligible', 'eligible']);
  assert.equal(cluster.state.node(agents[0].node.id)?.LastDrain, null);
  const { Machines } = await call(api.Machine_List, {});
  assert.deepEqual(
    Machines?.map(({ State }) => State),
    ['ready', 'ineligible', 'ready', 'ready', 'down'],
  );
});

test('nothing starts while a machine, a service or an upgrade is in the way', async (t) => {
  const { cluster, agents, request, call } = await rebootScene(t);
  assert.deepEqual((await request({ IfNeeded: true })).Operation, null);
  agents[1].facts = { PendingReboot: 'kernel' };
  assert.deepEqual(
    (await request({ IfNeeded: true, DryRun: true })).Machines?.map(({ Name }) => Name),
    ['node-1'],
  );

  await assert.rejects(request({ All: false }), /either Machines or All/);
  await assert.rejects(request({ Machines: ['typo'] }), /no machine matches "typo"/);
  agents[2].facts = { BootID: '' };
  assert.match(
    String((await request({ IfNeeded: true, DryRun: true })).Warnings),
    /node-2 is left out, because its agent reports no boot ID/,
  );
  agents[1].facts = {};
  await assert.rejects(request({ IfNeeded: true }), /node-2 can't be rebooted: its agent reports no boot ID/);
  agents[2].facts = { RebootObstacle: 'not root' };
  await assert.rejects(request({ Machines: ['node-1', 'node-2'] }), /node-2 can't be rebooted: not root/);
  agents[2].facts = {};

  const failing = must(cluster.live('web')[0], 'instance');
  cluster.nodeOf(failing).force(failing.ID, { status: 'running', healthy: false });
  await cluster.settle();
  await assert.rejects(request(), /too few instances of default\/web.web are healthy/);

  const Var = api.make(api.Variable, { Namespace: 'default', Path: api.machineLockPath });
  await call(api.Variables_Apply, { Op: 'lock-acquire', Var });
  await assert.rejects(request(), /"serai machine upgrade".* is running/);
  assert.deepEqual([...cluster.state.list('operations')], []);
});

test('a server does not reboot if the others would lose their quorum', async (t) => {
  const { cluster, request, call } = await rebootScene(t);
  Object.assign(cluster.server.context, { stateMembers: { list: async () => [{}, {}, {}] } });
  await assert.rejects(request(), /a-server can't be rebooted: too few other servers are healthy/);

  const members = t.mock.getter(cluster.server.context.servers, 'members', () => [{ id: 'b', name: 'b' }]);
  await assert.rejects(call(api.Pki_Rotate, {}), /etcd would restart, and too few other servers are healthy/);
  members.mock.restore();

  Object.assign(cluster.server.context, { stateMembers: undefined });
  const forgotten = { id: 'gone', name: 'gone', conditions: [], downSinceMs: 1 };
  t.mock.getter(cluster.server.context.serverReports, 'all', () => [forgotten]);
  assert.equal((await call(api.Operator_ServerHealth, {})).Healthy, false);
  await assert.rejects(request(), /a-server can't be rebooted: too few other servers are healthy/);
  const { Obstacles } = await checkOwnAddress(cluster.server.context, '127.0.0.2', t.signal);
  assert.ok(Obstacles?.includes('server gone does not respond'));
});

const failures: readonly [
  what: string,
  arrange: (scene: Scene) => unknown,
  error: RegExp,
  reboots: number,
][] = [
  [
    'a machine stays away',
    ({ agents }) => Object.assign(agents[0], { bootMs: 1e9 }),
    /node-0 .*not come back/,
    1,
  ],
  [
    'a service does not return',
    ({ agents }) => Object.assign(agents[0], { startsTasks: false }),
    /0 of 1 .*db/,
    1,
  ],
  ['systemd refuses', ({ agents }) => Object.assign(agents[0], { refusal: 'inhibited' }), /inhibited/, 0],
  ['a drain is stuck', ({ agents }) => Object.assign(agents[0].node, { ignoresStops: true }), /not moved/, 0],
];
// rebootWaitTimeoutMs
for (const [what, arrange, error, reboots] of failures)
  test(`no other machine reboots if ${what}`, async (t) => {
    const scene = await rebootScene(t);
    arrange(scene);
    const ended = await scene.end(await scene.start());
    assert.match(ended.Error, error);
    assert.match(ended.Log?.at(-1)?.Text ?? '', /^Not done: .*node-1 node-2 a-server$/);
    assert.equal(scene.rebooted.length, reboots);
    assert.deepEqual(scene.eligibility(), eligible);
  });

test('a service that was not announced is not taken down', async (t) => {
  const scene = await rebootScene(t);
  const id = await scene.start();
  await untilFirstReboot(scene);
  await scene.cluster.run(service('late', { Count: 1 }), { AuthToken: scene.token });
  assert.match((await scene.end(id)).Error, /default\/late.web would now be down too/);
  assert.equal(scene.cluster.allocs('late').length, 1);
});

test('a drained ingress is no spare, also if it is drained during the turn', async (t) => {
  const scene = await rebootScene(t);
  const [, first, spare] = scene.agents;
  for (const { node } of [first, spare]) {
    Object.assign(node.node, { Attributes: { ...node.node.Attributes, [ingressNodeAttribute]: 'true' } });
    await scene.call(api.Ingress_Configure, { Change: { AdmitNode: node.id } });
    await node.register();
  }
  const selection = { All: false, Machines: [first.node.id] };
  const id = (await scene.request(selection)).Operation?.ID ?? '';
  await scene.cluster.until(() => (scene.row(id).Data as RebootData).Turn?.Phase === 'drain', 60_000, 100);
  await scene.call(api.Node_UpdateDrain, {
    NodeID: spare.node.id,
    DrainStrategy: api.make(api.DrainStrategy, {}),
  });

  assert.match((await scene.end(id)).Error, /the ingress would now be down too/);
  assert.deepEqual(scene.rebooted, []);
  assert.match(
    String((await scene.request({ ...selection, DryRun: true })).Warnings),
    /the ingress will be down/,
  );
});

test('an ingress that reports a problem is no spare', async (t) => {
  const { agents, cluster, request } = await rebootScene(t);
  const [, first, spare] = agents;
  for (const { node } of [first, spare]) {
    Object.assign(node.node, { Attributes: { ...node.node.Attributes, [ingressNodeAttribute]: 'true' } });
    await cluster.server.context.writes.write('admit', (tx) => admitIngressNode(tx, node.id));
    await node.register();
  }
  const warnings = async (Problem: string): Promise<string> => {
    cluster.server.context.ingressNodes.record(
      api.make(api.Ingress_Report.request, { NodeID: spare.node.id, Problem }),
    );
    return String((await request({ Machines: [first.node.id], DryRun: true })).Warnings);
  };

  assert.doesNotMatch(await warnings(''), /the ingress will be down/);
  assert.match(await warnings('port 443 is in use'), /the ingress will be down/);
});

test("a system job's loss of another node does not fail the reboot", async (t) => {
  const scene = await rebootScene(t);
  const other = await scene.cluster.addNode();
  await scene.cluster.run(mockSystemJob(), { AuthToken: scene.token });
  const id = await scene.start({ Machines: ['node-1'] });
  await untilFirstReboot(scene);
  other.goSilent();
  assert.equal((await scene.end(id)).Error, '');
});

/** Runs a project whose `db` is bound to a node's volume, and returns that node's agent. */
async function runShop({ cluster, token, agents }: Scene) {
  const Volumes = { data: api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) };
  const Constraints = [{ LTarget: '${node.unique.name}', Operand: '=', RTarget: 'node-1' }];
  const TaskGroups = [
    mockTaskGroup({ Name: 'db', Count: 1, Volumes, Constraints, Tasks: [mockTask({ Name: 'db' })] }),
    mockTaskGroup({ Name: 'app', Count: 2, DependsOn: [{ Name: 'db', Condition: 'started' }] }),
  ];
  await cluster.run(
    mockJob({
      ID: 'shop',
      TaskGroups,
      Meta: { compose_project: 'shop', compose_layout: 'group-per-service' },
    }),
    { AuthToken: token },
  );
  return agents[1];
}

for (const phase of ['drain', 'reboot'])
  test(`a project's command takes turns with the ${phase} of a node that it needs`, async (t) => {
    const scene = await rebootScene(t);
    const { node } = await runShop(scene);
    const { Operation: reboot, Warnings } = await scene.request({ Machines: [node.id] });
    assert.match(String(Warnings), /shop.db will be down, .*These depend on it: app/);

    const id = reboot?.ID ?? '';
    await scene.cluster.until(() => (scene.row(id).Data as RebootData).Turn?.Phase === phase, 60_000, 100);
    const { Operation } = await scene.call(api.Project_Control, {
      JobID: 'shop',
      Action: 'restart',
      Services: ['db'],
    });
    assert.equal(Operation?.WaitingFor, 'a machine to reboot');
    assert.equal((await scene.end(Operation.ID)).Error, '');
    assert.equal(scene.agents[1].boots, phase === 'drain' ? 0 : 1);
    assert.equal((await scene.end(id)).Error, '');
    assert.deepEqual(scene.rebooted, ['node-1']);
  });

test('a drain gives way to the start of a stopped service whose volume is on the node', async (t) => {
  const scene = await rebootScene(t);
  const { node } = await runShop(scene);
  const control = async (Action: string): Promise<string> => {
    const { Operation } = await scene.call(api.Project_Control, { JobID: 'shop', Action, Services: ['db'] });
    return (await scene.end(must(Operation, 'operation').ID)).Error;
  };
  assert.equal(await control('stop'), '');

  const id = await scene.start({ Machines: [node.id] });
  await scene.cluster.until(() => (scene.row(id).Data as RebootData).Turn?.Phase === 'drain', 60_000, 100);
  assert.equal(await control('start'), '');
  assert.deepEqual(scene.rebooted, []);
  assert.match((await scene.end(id)).Error, /shop.db would now be down too/);
});

// maxRebootedMachines
test('one reboot covers at most 200 machines', async (t) => {
  const { cluster, agents, request } = await rebootScene(t);
  for (const node of await cluster.addNodes(197)) cluster.server.context.nodes.bind(node.id, agents[0].rpc);
  await assert.rejects(request({ DryRun: true }), /at most 200 machines/);
});

test('a canceled reboot waits for the machine that is away', async (t) => {
  const scene = await rebootScene(t);
  const OperationID = await scene.start();
  await untilFirstReboot(scene);
  await scene.call(api.Operation_Cancel, { OperationID });

  const { Status, Log } = await scene.end(OperationID);
  assert.equal(Status, 'canceled');
  assert.match(Log?.map(({ Text }) => Text).join() ?? '', /Cancel again to stop waiting/);
  assert.deepEqual(
    scene.agents.map(({ boots }) => boots),
    [1, 0, 0],
  );
  assert.deepEqual(scene.eligibility(), eligible);
  assert.equal(scene.cluster.allocs('db').length, 1);
});

test('a machine that is removed while it is away ends its turn, and the others reboot', async (t) => {
  const scene = await rebootScene(t);
  scene.agents[0].bootMs = 86_400_000;
  const id = await scene.start({ Machines: ['node-0', 'node-1'] });
  await untilFirstReboot(scene);
  await scene.call(api.Node_Remove, { Machine: 'node-0' });

  const { Status, Log } = await scene.end(id);
  assert.equal(Status, 'succeeded');
  assert.match(Log?.map(({ Text }) => Text).join() ?? '', /node-0 was removed/);
  assert.deepEqual(scene.rebooted, ['node-0', 'node-1']);
});

test('a canceled reboot stops waiting for a machine that is removed', async (t) => {
  const scene = await rebootScene(t);
  scene.agents[0].bootMs = 86_400_000;
  const OperationID = await scene.start();
  await untilFirstReboot(scene);
  await scene.call(api.Operation_Cancel, { OperationID });
  await scene.call(api.Node_Remove, { Machine: 'node-0' });
  await scene.cluster.advance(10_000, 1_000);
  assert.equal(scene.row(OperationID).Status, 'canceled');
});

test("an operator's own drain ends the reboot, and stays", async (t) => {
  const scene = await rebootScene(t);
  const { node } = scene.agents[0];
  node.ignoresStops = true;
  const id = await scene.start();
  await scene.cluster.advance(5_000);
  await scene.call(api.Node_UpdateDrain, { NodeID: node.id, DrainStrategy: api.make(api.DrainStrategy, {}) });

  assert.match((await scene.end(id)).Error, /someone has changed the drain of node-0/);
  assert.ok(scene.cluster.state.node(node.id)?.DrainStrategy);
});

test('the fourth server is not removed as dead while it reboots', async (t) => {
  const scene = await rebootScene(t);
  const { context } = scene.cluster.server;
  Object.assign(context, { rebootMachine: async () => '' });
  const removed: string[] = [];
  const members = [
    { id: context.options.serverId, status: 'failed' },
    { status: 'alive' },
    { status: 'alive' },
  ];
  const otherLeader = {
    ...context,
    servers: { members, left: [], forget: () => {} },
    stateMembers: { remove: (id: string) => removed.push(id) },
  } as never;

  const id = await scene.start({ Machines: ['a-server'] });
  await scene.cluster.advance(5_000);
  await cleanUpDeadServers(otherLeader);
  assert.equal(removed.length, 0);

  await scene.end(id);
  await cleanUpDeadServers(otherLeader);
  assert.equal(removed.length, 1);
});

test('a dead server that gossip has forgotten makes way for one that waits to join', async (t) => {
  const { context } = (await rebootScene(t)).cluster.server;
  const members = ['second', 'new'].map((id) => ({ id, status: 'alive' }));
  const removedFrom = async (inEtcd: string[]): Promise<string[]> => {
    const removed: string[] = [];
    await cleanUpDeadServers({
      ...context,
      servers: { members, livePeers: members, left: [] },
      serverReports: { all: [{ id: 'dead', name: 'dead', downSinceMs: 1 }] },
      stateMembers: {
        list: async () => inEtcd.map((name) => ({ name })),
        remove: (id: string) => removed.push(id),
      },
    } as never);
    return removed;
  };

  assert.deepEqual(await removedFrom(['second', 'dead']), ['dead']);
  assert.deepEqual(await removedFrom(['second', 'dead', 'new']), []);
});

test('only a management token reboots, and only while it is valid', async (t) => {
  const scene = await rebootScene(t);
  const { call } = scene;
  const Rules = ['node', 'agent', 'operator', 'namespace "*"']
    .map((name) => `${name} { policy = "write" }`)
    .join('\n');
  await call(api.ACL_UpsertPolicies, { Policies: [api.make(api.ACLPolicy, { Name: 'ops', Rules })] });
  const { SecretID: ops } = await createToken(scene, { Type: 'client', Policies: ['ops'] });
  for (const AuthToken of ['', ops, scene.agents[0].node.node.SecretID])
    await assert.rejects(scene.request({ AuthToken, DryRun: true }), /Permission denied/);
  await assert.rejects(call(api.Machine_List, { AuthToken: '' }), /Permission denied/);
  assert.equal((await call(api.Machine_List, { AuthToken: ops })).Machines?.length, 4);

  const admin = await createToken(scene, { Type: 'management' });
  const OperationID = await scene.start({ AuthToken: admin.SecretID });
  await assert.rejects(call(api.Operation_Cancel, { OperationID, AuthToken: ops }), /not found/);
  await untilFirstReboot(scene);
  await call(api.ACL_DeleteTokens, { AccessorIDs: [admin.AccessorID] });
  assert.equal((await scene.end(OperationID)).Status, 'failed');
  assert.deepEqual(scene.rebooted, ['node-0']);
  assert.deepEqual(scene.eligibility(), eligible);
});

test('a replica stops in the drain, and waits for its node although another is free', async (t) => {
  const db = await replicatedScene(t);
  const { cluster } = db;
  await addMachine(t, db.scene);
  const NodeID = db.machine(0).node.id;
  const plan = () => runToCompletion(planWorkloads(cluster.state, cluster.state.node(NodeID), 'global'));
  db.failing.add(2);
  await db.pass(5);
  assert.equal(plan().blocking.length, 1);

  db.failing.clear();
  await db.pass(5);
  assert.deepEqual([...plan().staying, ...plan().blocking, ...plan().outages], []);
  await cluster.call(api.Node_UpdateDrain, { NodeID, DrainStrategy: api.make(api.DrainStrategy, {}) });
  await db.pass(300);
  assert.deepEqual(db.served(), [undefined, 'rows', 'rows']);
});
