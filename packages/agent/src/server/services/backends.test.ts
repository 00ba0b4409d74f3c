// SPDX-License-Identifier: MPL-2.0
// One service that is published, has a name and is in the mesh: all three must agree, and so must the attention list.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Alloc_Stop,
  type Allocation,
  Ingress_GetView,
  Job_Overview,
  make,
  Network_AwaitDrained,
  Network_AwaitKnown,
  Network_GetChanges,
  NetworkCursor,
  NetworkResource,
  Overview_Attention,
} from '@serai/api';
import { must } from '#base';
import { agentRestarting } from '#model';
import { NetworkView } from '#network';
import { attachToNetwork, joinNetwork, upsertServiceRegistrations } from '#state';
import {
  mockJob,
  mockNode,
  mockRegistration,
  mockService,
  mockTaskGroup,
  TestCluster,
  until,
} from '#testing';
import { meshInstances } from '../mesh/lookups.ts';
import { AlertSources } from '../notify/alert-sources.ts';

const Tags = ['ingress.host=db.test'];
const Networks = [make(NetworkResource, { Mode: 'cluster', Aliases: ['store'] })];
const Constraints = [{ LTarget: '', RTarget: '', Operand: 'distinct_hosts' }];
const group = (Count: number) =>
  mockTaskGroup({
    Count,
    Networks,
    Constraints,
    Services: [mockService({ Name: 'db', PortLabel: '80', Tags })],
  });

/** Runs one instance for each of these check states, on a node of its own. */
async function start(
  t: TestContext,
  states: readonly string[],
  kind: { Readiness?: true; Role?: string } = {},
) {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  const { writes } = cluster.server.context;
  const { Attributes, NodeResources: base } = mockNode();
  const NodeResources = base && {
    ...base,
    Networks: [...(base.Networks ?? []), make(NetworkResource, { Mode: 'cluster' })],
  };
  const edge = await cluster.addNode({
    Datacenter: 'edge',
    Attributes: { ...Attributes, 'serai.ingress': 'true' },
  });
  const nodes = await Promise.all(
    states.map(() =>
      cluster.addNode({ NodeResources, Attributes: { ...Attributes, 'serai.version': '0.6.0' } }),
    ),
  );
  await cluster.run(mockJob({ ID: 'app', TaskGroups: [group(states.length)] }));
  await cluster.advance(60_000);
  const allocs = nodes.map(({ id }) =>
    must(
      cluster.live('app').find(({ NodeID }) => NodeID === id),
      'alloc',
    ),
  );
  const { result: addresses } = await writes.write('attach', (tx) => {
    for (const { id: ID } of [edge, ...nodes])
      joinNetwork(tx, { ID, PublicKey: '', Relay: false, Endpoints: [] }, { routes: [], servers: [] });
    return allocs.map((alloc) =>
      attachToNetwork(tx, alloc, { services: ['db'], aliases: ['store'], held: [], nowMs: 0 }),
    );
  });
  const report = async (at: number, state: string): Promise<void> => {
    const Pending = state === 'pending' || state === 'starting';
    const Starting = state === 'starting';
    const check = { ID: `up-${at}`, Name: 'up', Type: 'tcp', Output: '', Since: cluster.clock.nowIso() };
    const Checks = [{ ...check, Status: Pending ? 'critical' : state, Pending, Starting, ...kind }];
    const service = mockRegistration(allocs[at] as Allocation, {
      ServiceName: 'db',
      Address: addresses[at] as string,
      Port: 80,
      Tags,
      Checks,
    });
    const Mesh = { Service: 'db', ServiceID: service.ID, Native: true };
    await writes.write('register', (tx) => upsertServiceRegistrations(tx, [{ ...service, Mesh }]));
  };
  const routes = async () => (await cluster.call(Ingress_GetView, { NodeID: edge.id })).View.Routes ?? [];
  await until(async () => (await cluster.clock.advance(60).then(routes)).length > 0, 'the route is served');
  for (const [at, state] of states.entries()) await report(at, state);

  // The last node follows the changes, so that one which the feed misses shows.
  const view = new NetworkView();
  let Cursor = make(NetworkCursor, {});
  const follow = async () => {
    const { Delta } = await cluster.call(Network_GetChanges, { NodeID: nodes.at(-1)?.id ?? '', Cursor });
    view.apply(Delta);
    Cursor = Delta.Cursor;
    return view.all('Endpoint');
  };
  await follow();
  const numbers = (found: readonly { Address: string }[]) =>
    found.map(({ Address }) => addresses.indexOf(Address)).sort();
  const backends = async () => ({
    name: numbers((await follow()).filter(({ Ready }) => Ready?.includes('db'))),
    alias: numbers((await follow()).filter(({ Ready }) => Ready?.includes('store'))),
    mesh: numbers(meshInstances(cluster.state, { namespace: 'default', name: 'db' }).healthy),
    ingress: numbers((await routes()).flatMap(({ Backends }) => Backends ?? [])),
  });
  const alertSources = new AlertSources(cluster.server.context);
  return {
    cluster,
    edge,
    nodes,
    allocs,
    report,
    follow,
    backends,
    superseded: async () =>
      numbers((await follow()).filter(({ Superseded }) => Superseded?.join() === 'db,store')),
    setAgent: (at: number, state: 'stopped' | 'running') =>
      writes.write('stop', (tx) =>
        tx.put('nodes', {
          ...must(tx.node(nodes[at]?.id ?? ''), 'node'),
          StatusDescription: state === 'stopped' ? agentRestarting : '',
        }),
      ),
    issues: async () =>
      ((await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items ?? [])
        .filter((item) => item.Object === 'job')
        .map(({ Kind, Severity }) => `${Kind} ${Severity}`)
        .sort(),
    alerts: () =>
      [...alertSources.current(cluster.state).values()]
        .filter(({ isHeld, item }) => !isHeld && item.Object === 'job')
        .map(({ item }) => item.What),
  };
}

const primary = { Readiness: true, Role: 'primary' } as const;
const everywhere = (...used: number[]) => ({ name: used, alias: used, mesh: used, ingress: used });

test('instances that fail or have no verdict get no traffic', async (t) => {
  const { backends } = await start(t, ['pending', 'passing', 'critical']);
  assert.deepEqual(await backends(), everywhere(1));
});

test('an instance that warns keeps serving, in the ingress only as the last one', async (t) => {
  const { cluster, backends, report, issues } = await start(t, ['warning', 'passing']);
  assert.deepEqual(await backends(), { ...everywhere(0, 1), ingress: [1] });
  await report(1, 'warning');
  assert.deepEqual(await backends(), everywhere(0, 1));
  await cluster.advance(11_000);
  assert.deepEqual(await issues(), ['route-degraded medium']);
});

test("a lost node's instance serves only while no other does", async (t) => {
  const { cluster, nodes, allocs, backends, report, superseded } = await start(t, ['passing', 'passing']);
  nodes[0]?.goSilent();
  await cluster.until(() => cluster.state.alloc(allocs[0]?.ID ?? '')?.ClientStatus === 'lost', 60_000);
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), []]);
  await report(1, 'critical');
  assert.deepEqual(await backends(), everywhere(0));
  await cluster.run(
    mockJob({ ID: 'app', TaskGroups: [group(2), mockTaskGroup({ Name: 'other', Count: 0 })] }),
  );
  assert.deepEqual(await backends(), everywhere(0), 'a release of another group');
  await report(1, 'warning');
  assert.deepEqual(await backends(), everywhere(1), 'a fresh warning is better than a stale pass');
  await report(1, 'passing');
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), []], 'it was not replaced');
  await cluster.call(Alloc_Stop, { AllocID: allocs[0]?.ID ?? '' });
  assert.deepEqual(await superseded(), [0]);
  await report(1, 'critical');
  assert.deepEqual(await backends(), everywhere());
});

test('an instance that continues after its node returns has no gap, unless its container has restarted', async (t) => {
  const { cluster, nodes, allocs, backends, report } = await start(t, ['passing', 'critical']);
  nodes[0]?.goSilent();
  await cluster.until(() => cluster.state.alloc(allocs[0]?.ID ?? '')?.ClientStatus === 'lost', 60_000);
  await nodes[0]?.wake();
  assert.deepEqual(await backends(), everywhere(0));
  await report(0, 'pending');
  assert.deepEqual(await backends(), everywhere(0));
  await report(0, 'starting');
  assert.deepEqual(await backends(), everywhere());
});

test("an agent's restart ends no connection and moves no session of the ingress", async (t) => {
  const { backends, setAgent, superseded, report } = await start(t, ['passing', 'passing']);
  await setAgent(0, 'stopped');
  assert.deepEqual([await backends(), await superseded()], [{ ...everywhere(1), ingress: [0, 1] }, []]);
  await report(1, 'critical');
  assert.deepEqual(await backends(), everywhere(0));
});

test('a new primary supersedes one whose agent is stopped, also after that agent is back', async (t) => {
  const { cluster, backends, setAgent, superseded, report } = await start(
    t,
    ['passing', 'critical'],
    primary,
  );
  await setAgent(0, 'stopped');
  assert.deepEqual([await backends(), await superseded()], [everywhere(0), []]);
  await report(1, 'passing');
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), [0]]);
  await cluster.advance(90_000);
  await setAgent(0, 'running');
  await report(0, 'pending');
  assert.deepEqual(await backends(), everywhere(1));
  await report(0, 'critical');
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), [0]]);
});

test('a primary whose agent was killed just before the switchover is superseded once its node is down', async (t) => {
  const { cluster, nodes, superseded, report, backends } = await start(t, ['passing', 'critical'], primary);
  nodes[0]?.goSilent();
  await report(1, 'passing');
  await cluster.until(() => cluster.state.node(nodes[0]?.id ?? '')?.Status === 'down', 60_000);
  assert.deepEqual(await superseded(), [0]);
  await report(1, 'critical');
  assert.deepEqual(await backends(), everywhere());
});

test('a primary is superseded if it notices the switchover last', async (t) => {
  const { cluster, superseded, report } = await start(t, ['passing', 'critical'], primary);
  await report(1, 'passing');
  await cluster.advance(2_000);
  await report(0, 'critical');
  assert.deepEqual(await superseded(), [0]);
});

test('the newer of two primaries gets all connections, for as long as it claims the role', async (t) => {
  const { backends, superseded, report } = await start(t, ['passing', 'critical'], primary);
  await backends();
  await report(1, 'passing');
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), [0]]);
  await report(1, 'critical');
  assert.deepEqual([await backends(), await superseded()], [everywhere(0), [1]]);
});

test('replicas serve side by side, and one that loses the role loses its connections', async (t) => {
  const { backends, superseded, report } = await start(t, ['passing', 'critical'], {
    ...primary,
    Role: 'replica',
  });
  await report(1, 'passing');
  assert.deepEqual([await backends(), await superseded()], [everywhere(0, 1), []]);
  await report(0, 'critical');
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), [0]]);
});

test('without a role, a handover between checks with on_update = "ignore" ends no connection', async (t) => {
  const { backends, superseded, report } = await start(t, ['passing', 'critical'], { Readiness: true });
  await report(0, 'critical');
  await report(1, 'passing');
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), []]);
});

test('a readiness check that sheds load keeps its connections', async (t) => {
  const { cluster, backends, superseded, report, setAgent } = await start(t, ['critical', 'critical'], {
    Readiness: true,
  });
  await report(1, 'passing');
  await report(0, 'passing');
  await setAgent(0, 'stopped');
  assert.deepEqual(await superseded(), []);
  await setAgent(0, 'running');
  await cluster.advance(90_000);
  await report(0, 'critical');
  // A restarted agent reports the same status with a new time.
  await report(1, 'passing');
  assert.deepEqual([await backends(), await superseded()], [everywhere(1), []]);
  await report(1, 'critical');
  await report(0, 'passing');
  assert.deepEqual([await backends(), await superseded()], [everywhere(0), []], 'after a shared outage');
});

test('a route and a name without a ready instance are listed after 10 seconds, and are one alert after 30', async (t) => {
  const { cluster, report, issues, alerts } = await start(t, ['passing', 'critical'], primary);
  await cluster.advance(60_000);
  await report(0, 'critical');
  await cluster.advance(9_000);
  assert.deepEqual(await issues(), []);
  await cluster.advance(2_000);
  assert.deepEqual([await issues(), alerts()], [['name-down high', 'route-down high'], []]);
  await cluster.advance(20_000);
  assert.deepEqual(alerts(), ['The name db of app has no ready instance']);
  await report(1, 'passing');
  assert.deepEqual(await issues(), []);
});

test('a job whose checks have no verdict is not healthy', async (t) => {
  const { cluster } = await start(t, ['pending']);
  assert.equal((await cluster.call(Job_Overview, {})).Page?.Jobs?.[0]?.State, 'starting');
});

test('the routes are reported when the last ingress node falls silent', async (t) => {
  const { cluster, edge, alerts } = await start(t, ['passing']);
  edge.goSilent();
  await cluster.advance(25_000);
  assert.deepEqual(alerts(), ['db.test may be down']);
});

test('a check that passes once every 30 seconds is an alert until it has been steady', async (t) => {
  const { cluster, report, alerts } = await start(t, ['passing']);
  for (let round = 0; round < 3; round++) {
    assert.deepEqual(alerts(), []);
    await report(0, 'critical');
    await cluster.advance(25_000);
    await report(0, 'passing');
    await cluster.advance(5_000);
  }
  assert.deepEqual(alerts(), ['A health check of app keeps failing and recovering']);
  await cluster.advance(300_000);
  assert.deepEqual(alerts(), []);
});

test("a stopping instance waits until its callers' nodes have applied its removal, unless it is the last", async (t) => {
  const { cluster, allocs, report, follow } = await start(t, ['passing', 'passing']);
  const drain = (at: number) =>
    cluster.call(Network_AwaitDrained, { NodeID: allocs[at]?.NodeID ?? '', AllocID: allocs[at]?.ID ?? '' });
  await report(0, 'critical');
  let isDrained = false;
  const drained = drain(0).finally(() => {
    isDrained = true;
  });
  await follow();
  await cluster.advance(1_000);
  assert.equal(isDrained, false, 'the node has received the change, but not applied it');
  await follow();
  assert.partialDeepStrictEqual(await drained, { IsLast: false, Confirmed: true });
  assert.equal((await drain(1)).IsLast, true);
  await assert.rejects(
    cluster.call(Network_AwaitDrained, { NodeID: allocs[0]?.NodeID ?? '', AllocID: allocs[1]?.ID ?? '' }),
    /not on this node/,
  );
});

async function orderStop(cluster: TestCluster, id: string): Promise<void> {
  const alloc = must(cluster.state.alloc(id), 'allocation');
  cluster.nodeOf(alloc).ignoresStops = true;
  await cluster.server.context.writes.write('stop', (tx) =>
    tx.put('allocs', { ...alloc, DesiredStatus: 'stop' }),
  );
}

for (const cause of ['its node stops it', 'it alone has one of its names'])
  test(`a stopping instance does not wait for an absent agent if ${cause}`, async (t) => {
    const { cluster, allocs, report } = await start(t, ['passing', 'passing']);
    const [{ ID: AllocID, NodeID } = assert.fail()] = allocs;
    await report(0, 'critical');
    if (cause !== 'its node stops it') {
      const [row = assert.fail()] = cluster.state.byIndex('networkAddresses', 'alloc', AllocID);
      await cluster.server.context.writes.write('name', (tx) =>
        tx.put('networkAddresses', { ...row, Services: ['db', 'primary'] }),
      );
      await orderStop(cluster, AllocID);
    }
    await cluster.advance(12_000, 500);
    const drained = cluster.call(Network_AwaitDrained, { NodeID, AllocID });
    assert.partialDeepStrictEqual(await Promise.race([drained, cluster.advance(2_000, 500)]), {
      IsLast: false,
      Confirmed: false,
    });
  });

for (const end of ['returns', 'is marked down'])
  test(`a stopping instance waits for a caller's node without an agent until it ${end}`, async (t) => {
    const { cluster, allocs, report, follow } = await start(t, ['passing', 'passing']);
    const [{ ID: AllocID, NodeID } = assert.fail(), other = assert.fail()] = allocs;
    await report(0, 'critical');
    await orderStop(cluster, AllocID);
    let isDrained = false;
    const drained = cluster.call(Network_AwaitDrained, { NodeID, AllocID }).finally(() => {
      isDrained = true;
    });
    await cluster.advance(12_000, 500);
    assert.equal(isDrained, false);
    if (end === 'returns') await follow().then(follow);
    else cluster.nodeOf(other).goSilent();
    await cluster.until(() => isDrained, 60_000, 500);
    assert.equal((await drained).Confirmed, true);
  });

test('a starting allocation learns which nodes have applied the changes, and only from its own node', async (t) => {
  const { cluster, allocs, report, follow } = await start(t, ['passing', 'passing']);
  const known = async (at = 0) =>
    (
      await cluster.call(Network_AwaitKnown, {
        NodeID: allocs[at]?.NodeID ?? '',
        AllocID: allocs[0]?.ID ?? '',
        NodeIDs: allocs.map(({ NodeID }) => NodeID),
      })
    ).NodeIDs;
  await report(0, 'critical');
  await follow();
  const unanswered = known();
  await cluster.advance(1_500);
  assert.deepEqual(await unanswered, []);
  await follow();
  assert.deepEqual(await known(), [allocs[1]?.NodeID]);
  await assert.rejects(known(1), /not on this node/);
});
