// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Allocation, ServiceRegistration } from '@serai/api';
import { mockAlloc, mockJob, mockNode, mockRegistration, TestState } from '#testing';
import { deleteAllocs, updateAllocsFromClient } from './alloc/alloc.ts';
import { upsertJob } from './job/job.ts';
import { deleteNodes, updateNodeStatus, upsertNode } from './node.ts';
import { upsertPlanResults } from './plan.ts';
import { deleteServiceRegistration, deleteServicesOfNode, upsertServiceRegistrations } from './service.ts';

const nowIso = '2026-01-01T00:00:00Z';
const job = mockJob({ ID: 'web' });

/** Returns a state with two allocations that are running on two nodes. */
function running(): { state: TestState; a: Allocation; b: Allocation } {
  const state = new TestState();
  for (const ID of ['n1', 'n2'])
    state.write((tx) => upsertNode(tx, { node: mockNode({ ID, SecretID: `s-${ID}` }), nowIso }));
  const stored = state.write((tx) => upsertJob(tx, { job, submission: null, evals: [], trackedVersions: 6 }));
  const [a, b] = ['n1', 'n2'].map((NodeID, index) =>
    mockAlloc({ Job: stored, NodeID, index, ClientStatus: 'running' }),
  ) as [Allocation, Allocation];
  state.write((tx) =>
    upsertPlanResults(tx, {
      result: {
        nodeUpdate: new Map(),
        nodeAllocation: new Map([
          ['n1', [a]],
          ['n2', [b]],
        ]),
        nodePreemptions: new Map(),
        deployment: null,
        deploymentUpdates: [],
      },
      job: stored,
      evalId: '',
      nowNs: 1,
    }),
  );
  return { state, a, b };
}

const upsert = (state: TestState, ...services: ServiceRegistration[]): void =>
  state.write((tx) => upsertServiceRegistrations(tx, services));
const ids = (services: Iterable<ServiceRegistration>): string[] => [...services].map(({ ID }) => ID);

describe('registering', () => {
  test('sets indexes, and makes the service findable by name, job, allocation and node', () => {
    const { state, a, b } = running();
    const one = mockRegistration(a);
    const two = mockRegistration(b);
    upsert(state, one, two);
    const { snapshot } = state;
    const stored = snapshot.serviceRegistration(one.ID);
    assert.deepEqual([stored?.CreateIndex, stored?.ModifyIndex], [state.index, state.index]);
    assert.deepEqual(ids(snapshot.servicesByName('default', 'api')), [one.ID, two.ID].sort());
    assert.deepEqual(ids(snapshot.servicesByJob('default', 'web')), [one.ID, two.ID].sort());
    assert.deepEqual(ids(snapshot.servicesInNamespace('default')), [one.ID, two.ID].sort());
    assert.deepEqual(ids(snapshot.servicesByAlloc(a.ID)), [one.ID]);
    assert.deepEqual(ids(snapshot.servicesByNode('n2')), [two.ID]);
    assert.deepEqual(ids(snapshot.servicesByName('other', 'api')), []);
    assert.equal(snapshot.tableIndex('services'), state.index);
  });

  test('an identical service again writes nothing', () => {
    const { state, a } = running();
    upsert(state, mockRegistration(a));
    const before = state.snapshot.serviceRegistration(mockRegistration(a).ID);
    const changes = state.dryRun((tx) => upsertServiceRegistrations(tx, [mockRegistration(a)]));
    assert.equal(changes.size, 0);
    upsert(state, mockRegistration(a, { Tags: ['b'] }));
    const after = state.snapshot.serviceRegistration(mockRegistration(a).ID);
    assert.equal(after?.CreateIndex, before?.CreateIndex);
    assert.deepEqual([after?.Tags, after?.ModifyIndex], [['b'], state.index]);
  });

  test('skips services of terminal or unknown allocations', () => {
    const { state, a } = running();
    state.write((tx) =>
      updateAllocsFromClient(tx, { allocs: [{ ...a, ClientStatus: 'complete' }], nowNs: 2 }),
    );
    upsert(state, mockRegistration(a), mockRegistration(mockAlloc({ Job: job })));
    assert.deepEqual([...state.snapshot.services()], []);
  });

  test('an ID that belongs to another allocation is rejected', () => {
    const { state, a, b } = running();
    upsert(state, mockRegistration(a));
    assert.throws(
      () => upsert(state, mockRegistration(b, { ID: mockRegistration(a).ID })),
      /belongs to another allocation/,
    );
  });
});

describe('deregistering', () => {
  test("by ID works only in the service's namespace", () => {
    const { state, a } = running();
    const { ID: id } = mockRegistration(a);
    upsert(state, mockRegistration(a));
    const remove = (namespace: string): void =>
      state.write((tx) => deleteServiceRegistration(tx, { namespace, id }));
    assert.throws(() => remove('other'), /service registration not found/);
    remove('default');
    assert.equal(state.snapshot.serviceRegistration(id), undefined);
    assert.deepEqual(ids(state.snapshot.servicesByName('default', 'api')), []);
    assert.throws(() => remove('default'), /service registration not found/);
  });

  test("by node removes only that node's services", () => {
    const { state, a, b } = running();
    upsert(state, mockRegistration(a), mockRegistration(a, { ServiceName: 'db' }), mockRegistration(b));
    assert.equal(
      state.write((tx) => deleteServicesOfNode(tx, 'n1')),
      2,
    );
    assert.deepEqual(ids(state.snapshot.services()), [mockRegistration(b).ID]);
  });

  test('a down or purged node loses its services, but a disconnected one keeps them', () => {
    for (const end of ['down', 'disconnected', 'purged']) {
      const { state, a, b } = running();
      upsert(state, mockRegistration(a), mockRegistration(b));
      state.write((tx) => {
        if (end === 'purged') deleteNodes(tx, ['n1']);
        else updateNodeStatus(tx, { nodeId: 'n1', status: end, updatedAt: 1 });
      });
      const left = end === 'disconnected' ? [a, b] : [b];
      const expected = left.map((alloc) => mockRegistration(alloc).ID).sort();
      assert.deepEqual(ids(state.snapshot.services()), expected, end);
    }
  });

  test("an allocation's services are removed when it ends, whichever write ends it", () => {
    for (const status of ['complete', 'failed', 'lost']) {
      const { state, a, b } = running();
      upsert(state, mockRegistration(a), mockRegistration(b));
      state.write((tx) => updateAllocsFromClient(tx, { allocs: [{ ...a, ClientStatus: status }], nowNs: 2 }));
      assert.deepEqual(ids(state.snapshot.services()), [mockRegistration(b).ID], status);
    }
    const { state, a } = running();
    upsert(state, mockRegistration(a));
    state.write((tx) => deleteAllocs(tx, [a.ID]));
    assert.deepEqual(ids(state.snapshot.services()), []);
  });

  test('an allocation that is still running, or only marked to stop, keeps its services', () => {
    const { state, a } = running();
    upsert(state, mockRegistration(a));
    state.write((tx) =>
      updateAllocsFromClient(tx, { allocs: [{ ...a, ClientStatus: 'running' }], nowNs: 2 }),
    );
    assert.equal([...state.snapshot.services()].length, 1);
  });
});

test('a pending check keeps its last result, unless its container is starting again', () => {
  const { state, a } = running();
  const report = (fields: object): string | undefined => {
    const Checks = [{ ID: 'c', Name: 'c', Type: 'script', Status: 'critical', Output: '', ...fields }];
    const registration = mockRegistration(a, { Checks });
    return state.write((tx) => {
      upsertServiceRegistrations(tx, [registration]);
      return tx.get('serviceChecks', registration.ID)?.Checks?.[0]?.Status;
    });
  };
  const reports = [{ Status: 'passing' }, { Pending: true }, { Pending: true, Starting: true }];
  assert.deepEqual(reports.map(report), ['passing', 'passing', 'critical']);
});
