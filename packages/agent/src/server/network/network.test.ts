// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  featureAttribute,
  type Job,
  MeshIntention,
  make,
  NetworkCursor,
  type NetworkDelta,
  NetworkResource,
  TaskState,
} from '@serai/api';
import { seededRandom } from '#base';
import { tasksUpdated } from '#model';
import { mayConnect, NetworkView, planNames } from '#network';
import {
  deleteAllocs,
  deleteNodes,
  joinNetwork,
  networkSettings,
  putIntention,
  reportNetworkPaths,
  revokeUnknownHolder,
  setNetworkRange,
  updateAllocsFromClient,
  updateNodeStatus,
  upsertJob,
  upsertPlanResults,
} from '#state';
import { mockAlloc, mockNode, NetworkState, seraiAttributes, VirtualClock } from '#testing';
import { endpointOf, isGuest } from './entries.ts';
import { expectConnection } from './explain.ts';
import { NetworkFeed } from './feed.ts';
import { networkStatus } from './status.ts';

const nowIso = '2026-01-01T00:00:00Z';

/** Returns a function that gives a node its next delta, without waiting for one. */
function follower(
  state: NetworkState,
  nodeId: string,
): { view: NetworkView; next: () => Promise<NetworkDelta> } {
  const clock = new VirtualClock();
  const feed = new NetworkFeed(state.store, { clock, random: seededRandom(1) });
  const view = new NetworkView();
  let cursor = make(NetworkCursor, {});
  const next = async (): Promise<NetworkDelta> => {
    const delta = await feed.changes({ nodeId, cursor, maxWaitMs: 0, signal: new AbortController().signal });
    view.apply(delta);
    cursor = delta.Cursor;
    return delta;
  };
  return { view, next };
}

test("the range avoids the first node's networks, and a later node that overlaps it is told the fix", () => {
  const state = new NetworkState();
  state.join('n1', { routes: ['10.57.3.0/24'] });
  assert.equal(networkSettings(state.snapshot).Range, '10.208.0.0/13');
  assert.throws(
    () => state.join('n2', { routes: ['10.0.0.0/8'] }),
    /overlaps this node's network 10.0.0.0\/8.*network configure -range/,
  );
  for (const range of ['100.64.0.0/16', '10.1.2.3/16', '10.1.2.0/25', 'fd00::/64'])
    assert.throws(() => state.write((tx) => setNetworkRange(tx, range, [])), /invalid range/);
  state.run('n1', 'red', 'db');
  assert.throws(() => state.write((tx) => setNetworkRange(tx, '10.9.0.0/16', [])), /on node n1.*job stop/);
});

test("no range contains a server's or a node's address, or its observed endpoint", () => {
  const state = new NetworkState();
  state.join('relay', { Relay: true, servers: ['10.56.0.9'] });
  assert.equal(networkSettings(state.snapshot).Range, '10.208.0.0/13');
  assert.throws(
    () => state.join('n2', { servers: ['10.208.7.7'] }),
    /contains 10.208.7.7, an address of a server/,
  );
  state.join('n1');
  const observed = { NodeID: 'n1', State: 'direct', Endpoint: '10.97.0.12:40000', MTU: 0 };
  state.write((tx) => reportNetworkPaths(tx, 'relay', [observed]));
  const set = (range: string) => () => state.write((tx) => setNetworkRange(tx, range, ['10.98.0.1']));
  assert.throws(set('10.98.0.0/24'), /contains 10.98.0.1, an address of a server/);
  assert.throws(set('192.168.0.0/20'), /contains 192.168.0.100, an address of node/);
  assert.throws(set('10.97.0.0/24'), /contains 10.97.0.12, an address of node n1/);
  set('10.96.0.0/24')();
});

test('a lost allocation on a node that is down does not keep the range', () => {
  const state = new NetworkState();
  state.join('n1');
  const { address: _, ...alloc } = state.run('n1', 'red', 'db');
  state.write((tx) => updateNodeStatus(tx, { nodeId: 'n1', status: 'down', updatedAt: 1 }));
  state.write((tx) => tx.put('allocs', { ...alloc, DesiredStatus: 'stop', ClientStatus: 'lost' }));
  state.write((tx) => setNetworkRange(tx, '10.9.0.0/16', []));
  assert.equal(state.snapshot.count('networkMembers'), 0);
});

test("explain judges nodes' and outside addresses, and names a missing instance", () => {
  const state = new NetworkState();
  state.join('n1');
  state.write((tx) => {
    const node = tx.node('n1') ?? assert.fail();
    tx.put('nodes', { ...node, Attributes: { ...node.Attributes, ...featureAttribute('egressRules') } });
  });
  const web = state.run('n1', 'red', 'web');
  const inner = state.run('n1', 'red', 'inner', { Internal: true });
  const rows = [
    [web, '192.168.0.100:8081', true, /is an address of a node/],
    [web, '192.168.0.100:4647', false, /egress -allow=nodes:4647 red$/],
    [web, '192.168.0.100:25000', false, /deny 192.168.0.100:25000/],
    [web, '198.51.100.7:25000', true, /is a public address/],
    [web, 'example.com:443', true, /outside the cluster network/],
    [web, '169.254.7.7', false, /link-local/],
    [web, '[2001:db8::1]:80', false, /IPv6/],
    [web, '10.56.0.1:80', false, /node's address in the cluster network/],
    [web, 'web-5', false, /web has no instance 5, only web-0$/],
    [web, 'nobody', false, /no running group/],
    [inner, '198.51.100.7', false, /internal = true/],
  ] as const;
  for (const [from, target, isReachable, text] of rows) {
    const { steps } = expectConnection(state.snapshot, from, {
      target,
      mayRead: () => true,
      servers: { hosts: [], ports: [4647] },
    });
    assert.match(steps.at(-1)?.Text ?? '', text);
    assert.equal(
      steps.every(({ OK }) => OK),
      isReachable,
      target,
    );
  }
});

test("a node can't take another's key", () => {
  const state = new NetworkState();
  state.join('n1');
  const { PublicKey = '' } = state.snapshot.get('networkMembers', 'n1') ?? {};
  assert.throws(
    () =>
      state.write((tx) =>
        joinNetwork(tx, { ID: 'n2', PublicKey, Endpoints: [], Relay: false }, { routes: [], servers: [] }),
      ),
    /already has/,
  );
});

test('an address goes to another namespace only while no node is cut off, and an exhausted range says so', () => {
  const state = new NetworkState();
  state.write((tx) => setNetworkRange(tx, '10.9.0.0/24', []));
  for (const id of ['n1', 'n2', 'n3']) state.join(id);
  assert.throws(() => state.join('n4'), /10.9.0.0\/24 has no free address block.*larger one/);
  const [first, second] = Array.from({ length: 60 }, () => state.run('n1', 'red', 'db'));
  state.write((tx) => deleteAllocs(tx, [first?.ID ?? '', second?.ID ?? '']));
  const setStatus = (status: 'down' | 'ready') =>
    state.write((tx) => updateNodeStatus(tx, { nodeId: 'n2', status, updatedAt: 1 }));
  setStatus('down');
  assert.throws(() => state.run('n1', 'blue', 'db', { nowMs: 1e9 }), /no free address block/);
  assert.equal(state.run('n1', 'red', 'db').address, first?.address);
  setStatus('ready');
  assert.equal(state.run('n1', 'blue', 'db', { nowMs: 1e9 }).address, second?.address);
});

test('a node gets only the namespaces that it runs, and then only what has changed', async () => {
  const state = new NetworkState();
  for (const id of ['n1', 'n2', 'n3']) state.join(id);
  state.run('n1', 'red', 'app');
  state.run('n2', 'blue', 'db');
  const { view, next } = follower(state, 'n1');
  assert.deepEqual((await next()).Reset, ['', 'red']);
  state.run('n2', 'blue', 'db');
  assert.deepEqual((await next()).Entries, []);
  const db = state.run('n2', 'red', 'db');
  assert.deepEqual(
    (await next()).Entries?.map(({ Key }) => Key),
    [`a${db.address}`, 'nred/default/db'],
  );
  state.write((tx) =>
    revokeUnknownHolder(tx, { Role: 'client', Holder: 'n2', Region: 'global' }, { at: nowIso, reason: '' }),
  );
  state.write((tx) => deleteNodes(tx, ['n3']));
  await next();
  assert.deepEqual(
    view.all('Peer').map(({ NodeID }) => NodeID),
    ['n1'],
  );
});

test('equal names in two networks stay apart, and keep their address without an instance', async () => {
  const state = new NetworkState();
  state.join('n1');
  const app = state.run('n1', 'red', 'app', { Networks: ['shop'] });
  const db = state.run('n1', 'red', 'db', { Networks: ['shop'] });
  const other = state.run('n1', 'red', 'cache', { Networks: ['blog'] });
  const { view, next } = follower(state, 'n1');
  await next();
  const [from, to, stranger] = [app, db, other].map(({ address }) => view.endpoint('red', address));
  assert.ok(from && to && stranger);
  assert.deepEqual(
    [mayConnect(from, to), mayConnect(from, stranger), mayConnect({ ...from, Namespace: 'blue' }, to)],
    [true, false, false],
  );
  const { zones, services } = planNames(view, [from]);
  const names = zones.get('red/shop');
  const stable = names?.get('db') ?? '';
  assert.deepEqual(
    [services.get(stable), names?.get('db-0'), names?.get('cache')],
    [[db.address], db.address, undefined],
  );
  state.write((tx) => deleteAllocs(tx, [db.ID]));
  await next();
  const later = planNames(view, [from]);
  assert.deepEqual([later.zones.get('red/shop')?.get('db'), later.services.get(stable)], [stable, []]);
});

test('while no instance is ready, an alias leads to all that should run, but a service to none', async () => {
  const state = new NetworkState();
  state.join('n1');
  const addresses = [state.run('n1', 'red', 'db'), state.run('n1', 'red', 'db')].map(
    ({ address }) => address,
  );
  const { view, next } = follower(state, 'n1');
  await next();
  const endpoints = addresses.map((address) => view.endpoint('red', address) ?? assert.fail(address));
  const backends = (...changes: readonly object[]): unknown => {
    const changed = endpoints.map((each, at) => ({ ...each, Ready: [], ...changes[at] }));
    const all = (kind: string): unknown => (kind === 'Endpoint' ? [...changed] : view.all('Name'));
    return [...planNames({ all } as never, changed).services.values()].flat();
  };
  assert.deepEqual(backends(), addresses.toSorted());
  assert.deepEqual(backends({ Ready: ['db'] }), [addresses[0]]);
  for (const Rank of [0, 1]) assert.deepEqual(backends({ Rank }), [addresses[1]], 'stopping, or a canary');
  assert.deepEqual(backends({ Services: ['db'] }, { Services: ['db'] }), []);
});

test('no name leads to an allocation whose dump is not loaded', async () => {
  const state = new NetworkState();
  state.join('n1');
  const { ID, address } = state.run('n1', 'red', 'db');
  const alloc = state.snapshot.alloc(ID) ?? assert.fail(ID);
  const DesiredTransition = { ...alloc.DesiredTransition, AwaitsDump: ['web'] };
  state.write((tx) => tx.put('allocs', { ...alloc, DesiredTransition }));
  const { view, next } = follower(state, 'n1');
  await next();
  const { zones, services } = planNames(view, [view.endpoint('red', address) ?? assert.fail(address)]);
  assert.deepEqual([...services.values()].flat(), []);
  assert.ok([...zones.values()].every((names) => ![...names.values()].includes(address)));
});

test('an instance is not ready under its alias while it has post_start commands left', () => {
  const state = new NetworkState();
  state.join('n1');
  const { ID, address } = state.run('n1', 'red', 'db');
  const readyWith = (PendingPostStarts: number) => {
    const alloc = state.snapshot.alloc(ID) ?? assert.fail(ID);
    const TaskStates = { web: make(TaskState, { State: 'running', PendingPostStarts }) };
    state.write((tx) => tx.put('allocs', { ...alloc, ClientStatus: 'running', TaskStates }));
    return endpointOf(state.snapshot, state.snapshot.get('networkAddresses', address))?.Ready;
  };
  assert.deepEqual([readyWith(1), readyWith(0)], [[], ['db']]);
});

test('the status names a node that runs Nomad', () => {
  const state = new NetworkState();
  state.join('n1');
  state.run('n1', 'red', 'db');
  state.write((tx) =>
    tx.put('nodes', mockNode({ ID: 'old', Name: 'old', SecretID: 'old', Status: 'ready' })),
  );
  assert.match(networkStatus(state.snapshot).Problems?.join() ?? '', /Node old can't join.*it runs Nomad/);
});

test('the status has the default range before a node has joined', () => {
  assert.equal(networkStatus(new NetworkState().snapshot).Range, '10.56.0.0/13');
});

test('aliases change in place, unless a node must interpolate one', async () => {
  const state = new NetworkState();
  state.join('n1');
  const { address, ...alloc } = state.run('n1', 'shop', 'db');
  const first = alloc.Job;
  assert.ok(first);
  const version = (Aliases: string[], Networks: string[] = []): Job => ({
    ...first,
    TaskGroups: (first.TaskGroups ?? []).map((group) => ({
      ...group,
      Networks: [make(NetworkResource, { Mode: 'cluster', Aliases, Networks })],
    })),
  });
  const replaces = (next: Job): boolean => tasksUpdated(version(['db']), next, alloc.TaskGroup);
  assert.equal(replaces(version(['db', 'database'])), false);
  assert.equal(replaces(version(['db', '${NOMAD_ALLOC_ID}'])), true);
  assert.equal(replaces(version(['db'], ['back'])), true);

  const { view, next } = follower(state, 'n1');
  const backendsWith = async (aliases: string[]): Promise<readonly string[] | undefined> => {
    const job = state.write((tx) =>
      upsertJob(tx, { job: version(aliases), submission: null, evals: [], trackedVersions: 6 }),
    );
    const result = {
      nodeUpdate: new Map(),
      nodePreemptions: new Map(),
      deployment: null,
      deploymentUpdates: [],
      nodeAllocation: new Map([['n1', [{ ...alloc, Job: job }]]]),
    };
    state.write((tx) => upsertPlanResults(tx, { result, job, evalId: '', nowNs: 2 }));
    await next();
    const { zones, services } = planNames(view, view.all('Endpoint'));
    return services.get(zones.get('shop/default')?.get('database') ?? '');
  };
  assert.deepEqual(await backendsWith(['db', 'database']), [address]);
  assert.equal(await backendsWith(['db']), undefined);
});

test("a node learns its guests' namespace, and is needed once that has an address, unless it runs Nomad", async () => {
  for (const runsSerai of [true, false]) {
    const state = new NetworkState();
    for (const id of ['n1', 'n2']) state.join(id);
    state.run('n1', 'blue', 'db');
    state.write((tx) => {
      tx.put('nodes', { ...(tx.node('n2') ?? assert.fail()), Attributes: runsSerai ? seraiAttributes : {} });
      tx.put('allocs', mockAlloc({ NodeID: 'n2', Namespace: 'red' }));
    });
    const { next } = follower(state, 'n2');
    const Topics = runsSerai ? ['red'] : [];
    assert.deepEqual((await next()).Guests, { Topics, HasCallees: false });
    state.run('n1', 'red', 'db');
    assert.deepEqual((await next()).Guests, { Topics, HasCallees: runsSerai });
  }
});

test("a cluster of 0.4.0 stays open to the host's network until its operator closes it", async () => {
  const state = new NetworkState();
  state.join('n1');
  const { next } = follower(state, 'n1');
  state.write((tx) => tx.put('schedulerConfig', { ...tx.schedulerConfig(), ConfineTenants: true }));
  const open = await next();
  state.write((tx) => tx.put('schedulerConfig', { ...tx.schedulerConfig(), ConfineNetwork: true }));
  const closed = await next();
  assert.deepEqual([open.IsOpenToHosts, closed.IsOpenToHosts], [true, undefined]);
  assert.notEqual(open.Cursor.Epoch, closed.Cursor.Epoch);
});

test('a node learns which namespaces are exempt from the confinement of the network', async () => {
  const state = new NetworkState();
  state.join('n1');
  const { next } = follower(state, 'n1');
  const exempting = async (ExemptNamespaces: Record<string, string>): Promise<unknown> => {
    state.write((tx) => tx.put('schedulerConfig', { ...tx.schedulerConfig(), ExemptNamespaces }));
    const { IsOpenToHosts, OpenNamespaces, Cursor } = await next();
    epochs.add(Cursor.Epoch);
    return [IsOpenToHosts, OpenNamespaces];
  };
  const epochs = new Set<string>();
  const open = 'confine-network';
  assert.deepEqual(await exempting({ red: open, blue: open }), [true, ['red', 'blue']]);
  assert.deepEqual(await exempting({ red: open }), [true, ['red']]);
  assert.deepEqual(await exempting({ red: 'confine-tenants' }), [undefined, undefined]);
  assert.equal(epochs.size, 3);
});

test('a failed allocation keeps its network until its last task has exited, but gets no new connections', async () => {
  const state = new NetworkState();
  state.join('n1');
  const { address, ...alloc } = state.run('n1', 'red', 'batch');
  const { view, next } = follower(state, 'n1');
  const report = async (State: string): Promise<unknown> => {
    const TaskStates = {
      main: make(TaskState, { State: 'dead', Failed: true }),
      last: make(TaskState, { State }),
    };
    const allocs = [{ ...alloc, ClientStatus: 'failed', TaskStates }];
    state.write((tx) => updateAllocsFromClient(tx, { allocs, nowNs: 2 }));
    await next();
    const endpoint = view.endpoint('red', address);
    return endpoint && [endpoint.Rank, endpoint.Ready];
  };
  assert.deepEqual(await report('pending'), [0, []]);
  assert.deepEqual(await report('running'), [0, []]);
  assert.equal(await report('dead'), undefined);
  const guest = mockAlloc({
    ClientStatus: 'failed',
    TaskStates: { last: make(TaskState, { State: 'running' }) },
  });
  assert.equal(isGuest(guest), true);
});

test("another namespace's name keeps its address without an instance, for the callers that it admits", async () => {
  const state = new NetworkState();
  state.join('n1');
  const callers = ['red', 'green'].map((namespace) => state.run('n1', namespace, 'web'));
  const db = state.run('n1', 'blue', 'db');
  const pair = { SourceNS: 'red', SourceName: '*', DestinationNS: 'blue', DestinationName: '*' };
  state.write((tx) => putIntention(tx, make(MeshIntention, { ...pair, ID: 'i', Action: 'allow' })));
  const { view, next } = follower(state, 'n1');
  const resolved = async (): Promise<unknown[]> => {
    await next();
    const local = callers.map(({ Namespace, address }) => view.endpoint(Namespace, address) ?? assert.fail());
    const { zones } = planNames(view, local);
    return callers.map(({ ID }) => zones.get(ID)?.get('db.service.blue.ns'));
  };
  const [stable] = await resolved();
  assert.ok(stable);
  state.write((tx) => deleteAllocs(tx, [db.ID]));
  assert.deepEqual(await resolved(), [stable, undefined]);
});
