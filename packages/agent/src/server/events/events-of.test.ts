// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { Deployment, DeploymentState, DrainStrategy, type Job, make, type Node, NodePool } from '@serai/api';
import {
  type CommittedOperation,
  type Tx,
  updateAllocsFromClient,
  upsertJob,
  upsertServiceRegistrations,
} from '#state';
import { mockAlloc, mockEval, mockJob, mockNode, mockRegistration, TestState } from '#testing';
import type { Event } from './event.ts';
import { typeOfOperation } from './event-type.ts';
import { eventJson, eventsOf } from './events-of.ts';

/** Returns the events that one operation on this state produces. */
function events(state: TestState, name: string, operation: (tx: Tx) => unknown): Event[] {
  let seen: readonly CommittedOperation[] = [];
  const remove = state.store.onCommit(({ operations }) => {
    seen = operations;
  });
  state.write(operation, name);
  remove();
  return eventsOf(seen, state.snapshot);
}

const shown = (list: readonly Event[]): string[] =>
  list.map(({ topic, type, key }) => `${topic} ${type} ${key}`);

const put = (job: Job) => (tx: Tx) => upsertJob(tx, { job, evals: [mockEval({ ID: 'e', JobID: job.ID })] });

describe('events of a commit', () => {
  test('a write has the same event type in all its topics', () => {
    const state = new TestState();
    const list = events(state, 'register job', put(mockJob({ ID: 'web' })));
    assert.deepEqual(shown(list), ['Job JobRegistered web', 'Evaluation JobRegistered e']);
    const [job, evaluation] = list;
    assert.ok(job && evaluation);
    assert.deepEqual([job.namespace, job.filterKeys], ['default', null]);
    assert.deepEqual(evaluation.filterKeys, ['web', '']);
    assert.deepEqual(Object.keys(eventJson(job, 7)), [
      'Topic',
      'Type',
      'Key',
      'Namespace',
      'FilterKeys',
      'Index',
      'Payload',
    ]);
    assert.deepEqual(job.payload(), { Job: state.snapshot.job('default', 'web') });
  });

  test('operations of one commit keep their own types', () => {
    const first = new TestState();
    const second = new TestState();
    const both: CommittedOperation[] = [];
    for (const state of [first, second]) state.store.onCommit(({ operations }) => both.push(...operations));
    first.write((tx) => tx.put('nodes', mockNode({ ID: 'n' })), 'register node');
    second.write((tx) => tx.put('evals', mockEval({ ID: 'e' })), 'store evaluations');
    assert.deepEqual(shown(eventsOf(both, first.snapshot)), [
      'Node NodeRegistration n',
      'Evaluation EvaluationUpdated e',
    ]);
  });

  test("an allocation event omits the job and the tasks' identity tokens", () => {
    const state = new TestState();
    const job = mockJob({ ID: 'web' });
    state.write(put(job));
    const stored = state.snapshot.job('default', 'web') ?? null;
    const alloc = mockAlloc({
      ID: 'a',
      JobID: 'web',
      DeploymentID: 'd',
      Job: stored,
      SignedIdentities: { web: 'secret.token' },
    });
    const [event] = events(state, 'apply plan', (tx) => tx.put('allocs', alloc));
    assert.ok(event);
    assert.deepEqual([event.type, event.filterKeys], ['PlanResult', ['web', 'd']]);
    const text = JSON.stringify(event.payload());
    assert.ok(text.includes('"Job":null') && !text.includes('secret.token'), text);
    assert.ok(state.snapshot.alloc('a')?.Job, 'the row keeps its job');
  });

  test('a node event omits the secret and has no namespace', () => {
    const [event] = events(new TestState(), 'register node', (tx) =>
      tx.put('nodes', mockNode({ ID: 'n', SecretID: 'password' })),
    );
    assert.equal(event?.namespace, '');
    const { Node: node } = (event?.payload() ?? {}) as { Node: Node };
    assert.deepEqual([node.ID, node.SecretID], ['n', '']);
  });

  test('rows without a topic and writes that change nothing have no events', () => {
    const state = new TestState();
    state.write(put(mockJob({ ID: 'web' })));
    const summary = state.snapshot.jobSummary('default', 'web');
    assert.ok(summary);
    assert.deepEqual(
      events(state, 'reconcile job summaries', (tx) => tx.put('jobSummaries', summary)),
      [],
    );
    assert.deepEqual(
      events(state, 'register node', () => {}),
      [],
    );
  });

  test('deletions produce events for nodes, pools and jobs, but not for evaluations or allocations', () => {
    const state = new TestState();
    state.write((tx) => {
      tx.put('nodes', mockNode({ ID: 'n' }));
      tx.put('nodePools', make(NodePool, { Name: 'gpu' }));
      tx.put('evals', mockEval({ ID: 'e' }));
      tx.put('allocs', mockAlloc({ ID: 'a', Job: null }));
      upsertJob(tx, { job: mockJob({ ID: 'web' }) });
    });
    const list = events(state, 'collect things', (tx) => {
      tx.delete('nodes', 'n');
      tx.delete('nodePools', 'gpu');
      tx.delete('evals', 'e');
      tx.delete('allocs', 'a');
      tx.delete('jobs', [...tx.tables.jobs.rows.entries()][0]?.[0] ?? '');
    });
    assert.deepEqual(shown(list).sort(), [
      'Job JobDeregistered web',
      'Node NodeDeregistration n',
      'NodePool NodePoolDeleted gpu',
    ]);
    const purged = list.find(({ topic }) => topic === 'Job');
    assert.ok(purged);
    assert.equal((purged.payload() as { Job: Job }).Job.ID, 'web');
  });

  test('initializing a new region produces no events', () => {
    const pool = make(NodePool, { Name: 'default' });
    assert.deepEqual(
      events(new TestState(), 'initialize state', (tx) => tx.put('nodePools', pool)),
      [],
    );
  });
});

describe('event types of unnamed operations', () => {
  const unnamed = (state: TestState, operation: (tx: Tx) => unknown): string[] =>
    shown(events(state, '', operation));

  test('are inferred for registered, updated and stopped jobs', () => {
    const state = new TestState();
    const job = mockJob({ ID: 'web' });
    assert.deepEqual(unnamed(state, put(job)), ['Job JobRegistered web', 'Evaluation EvaluationUpdated e']);
    const stored = state.snapshot.job('default', 'web');
    assert.ok(stored);
    assert.deepEqual(
      unnamed(state, (tx) => tx.put('jobs', { ...stored, Status: 'dead' })),
      ['Job EvaluationUpdated web'],
    );
    assert.deepEqual(
      unnamed(state, (tx) => tx.put('jobs', { ...stored, Version: 1, Stop: true })),
      ['Job JobDeregistered web'],
    );
  });

  test('are inferred for allocation placements, client updates, migrations and stops', () => {
    const state = new TestState();
    const alloc = mockAlloc({ ID: 'a', Job: null });
    const write = (fields: object): string | undefined =>
      unnamed(state, (tx) => tx.put('allocs', { ...(tx.alloc('a') ?? alloc), ...fields }))[0];
    assert.equal(write({}), 'Allocation PlanResult a');
    assert.equal(write({ ClientStatus: 'running' }), 'Allocation AllocationUpdated a');
    assert.equal(
      write({
        DesiredTransition: { Migrate: true, Reschedule: null, ForceReschedule: null, NoShutdownDelay: null },
      }),
      'Allocation AllocationUpdateDesiredStatus a',
    );
    assert.equal(write({ DesiredStatus: 'stop' }), 'Allocation PlanResult a');
  });

  test('are inferred for deployment creation, health, promotion and status changes', () => {
    const state = new TestState();
    const group = (Promoted: boolean, HealthyAllocs: number) => ({
      web: make(DeploymentState, { Promoted, HealthyAllocs }),
    });
    const write = (fields: Partial<Deployment>): string | undefined =>
      unnamed(state, (tx) => {
        const before = tx.deployment('d') ?? make(Deployment, { ID: 'd', Status: 'running' });
        tx.put('deployments', { ...before, ...fields });
      })[0];
    assert.equal(write({ TaskGroups: group(false, 0) }), 'Deployment PlanResult d');
    assert.equal(write({ TaskGroups: group(false, 1) }), 'Deployment DeploymentAllocHealth d');
    assert.equal(write({ TaskGroups: group(true, 1) }), 'Deployment DeploymentPromotion d');
    assert.equal(write({ Status: 'successful' }), 'Deployment DeploymentStatusUpdate d');
  });

  test('are inferred for the drain and the eligibility of a node', () => {
    const state = new TestState();
    const node = mockNode({ ID: 'n' });
    const write = (fields: Partial<Node>): string | undefined =>
      unnamed(state, (tx) => tx.put('nodes', { ...(tx.node('n') ?? node), ...fields }))[0];
    write({});
    const drain = make(DrainStrategy, {});
    assert.equal(write({ DrainStrategy: drain, SchedulingEligibility: 'ineligible' }), 'Node NodeDrain n');
    assert.equal(write({ DrainStrategy: { ...drain }, Status: 'down' }), 'Node NodeStreamEvent n');
    assert.equal(write({ DrainStrategy: null }), 'Node NodeDrain n');
    assert.equal(write({ SchedulingEligibility: 'eligible' }), 'Node NodeEligibility n');
  });

  test('are inferred for nodes and node pools', () => {
    const state = new TestState();
    const node = mockNode({ ID: 'n' });
    assert.deepEqual(
      unnamed(state, (tx) => tx.put('nodes', node)),
      ['Node NodeRegistration n'],
    );
    assert.deepEqual(
      unnamed(state, (tx) => tx.put('nodes', { ...node, Status: 'down' })),
      ['Node NodeStreamEvent n'],
    );
    assert.deepEqual(
      unnamed(state, (tx) => tx.put('nodePools', make(NodePool, { Name: 'gpu' }))),
      ['NodePool NodePoolUpserted gpu'],
    );
  });
});

test('service registration and deregistration events have the same types, whichever write causes them', () => {
  const state = new TestState();
  const alloc = mockAlloc({ ID: 'a', ClientStatus: 'running' });
  state.write((tx) => tx.put('allocs', alloc));
  const service = mockRegistration(alloc, { ID: 's1' });
  const [added] = events(state, 'register services', (tx) => upsertServiceRegistrations(tx, [service]));
  assert.ok(added);
  assert.deepEqual(shown([added]), ['Service ServiceRegistration s1']);
  assert.deepEqual([added.namespace, added.filterKeys], ['default', [alloc.JobID, 'api']]);
  assert.deepEqual(added.payload(), { Service: state.snapshot.serviceRegistration('s1') });
  const ended = events(state, 'update allocations', (tx) =>
    updateAllocsFromClient(tx, { allocs: [{ ...alloc, ClientStatus: 'complete' }], nowNs: 1 }),
  );
  assert.ok(shown(ended).includes('Service ServiceDeregistration s1'), shown(ended).join());
});

test("every operation name with an event type appears in the server's source", () => {
  const server = new URL('../', import.meta.url);
  const text = globSync('{allocs,deployments,drain,evals,jobs,leader,node-pools,nodes,services}/**/*.ts', {
    cwd: server,
  })
    .map((path) => readFileSync(new URL(path, server), 'utf8'))
    .join('\n');
  assert.deepEqual(
    Object.keys(typeOfOperation).filter((name) => !text.includes(`'${name}'`)),
    [],
    'a write was renamed: event-type.ts must follow',
  );
});
