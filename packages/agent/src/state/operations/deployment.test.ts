// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Allocation, Deployment, type DeploymentState, make, zeroTime } from '@serai/api';
import { mockAlloc, mockEval, mockJob, mockTaskGroup, TestState } from '#testing';
import { updateAllocsFromClient } from './alloc/alloc.ts';
import { AllocWriter } from './alloc/alloc-writer.ts';
import {
  deleteDeployments,
  promoteDeployment,
  updateDeploymentAllocHealth,
  updateDeploymentStatus,
} from './deployment.ts';
import { upsertDeployment } from './deployment-row.ts';
import { upsertJob } from './job/job.ts';
import { upsertPlanResults } from './plan.ts';

const startNs = Date.parse('2026-01-01T00:00:00Z') * 1e6;

function group(fields: Partial<DeploymentState> = {}): DeploymentState {
  return {
    AutoRevert: false,
    AutoPromote: false,
    ProgressDeadline: 600e9,
    RequireProgressBy: zeroTime,
    Promoted: false,
    PlacedCanaries: null,
    DesiredCanaries: 0,
    DesiredTotal: 2,
    PlacedAllocs: 0,
    HealthyAllocs: 0,
    UnhealthyAllocs: 0,
    ...fields,
  };
}

/** Returns a state with job `web`, its deployment `d`, and that deployment's allocations `a` and `b`. */
function deploying(options: { canaries?: number; canary?: boolean } = {}): TestState {
  const state = new TestState();
  const job = state.write((tx) => upsertJob(tx, { job: mockJob({ ID: 'web' }) }));
  const deployment = make(Deployment, {
    ID: 'd',
    Namespace: 'default',
    JobID: 'web',
    JobCreateIndex: job.CreateIndex,
    JobVersion: 0,
    Status: 'running',
    StatusDescription: 'Deployment is running but requires manual promotion',
    TaskGroups: { web: group({ DesiredCanaries: options.canaries ?? 0 }) },
  });
  const DeploymentStatus = { Healthy: null, Timestamp: zeroTime, Canary: true, ModifyIndex: 0 };
  const allocs = ['a', 'b'].map((ID, index) =>
    mockAlloc({
      ID,
      index,
      Job: job,
      DeploymentID: 'd',
      NodeID: 'n',
      ...(options.canary ? { DeploymentStatus } : {}),
    }),
  );
  state.write((tx) =>
    upsertPlanResults(tx, {
      result: {
        nodeAllocation: new Map([['n', allocs]]),
        nodeUpdate: new Map(),
        nodePreemptions: new Map(),
        deployment,
        deploymentUpdates: [],
      },
      job,
      evalId: '',
      nowNs: startNs,
    }),
  );
  return state;
}

const web = (state: TestState): DeploymentState | undefined =>
  state.snapshot.deployment('d')?.TaskGroups?.['web'];

function report(state: TestState, id: string, healthy: boolean, time: string): void {
  const alloc = state.snapshot.alloc(id);
  assert.ok(alloc);
  const DeploymentStatus = { Healthy: healthy, Timestamp: time, Canary: true, ModifyIndex: 77 };
  state.write((tx) =>
    updateAllocsFromClient(tx, { allocs: [{ ...alloc, DeploymentStatus }], nowNs: startNs }),
  );
}

describe('health reported by clients', () => {
  test('is counted, extends the progress deadline, and can change to unhealthy', () => {
    const state = deploying();
    assert.deepEqual(
      [web(state)?.PlacedAllocs, web(state)?.RequireProgressBy],
      [2, '2026-01-01T00:10:00.000Z'],
    );
    report(state, 'a', true, '2026-01-01T00:05:00Z');
    assert.deepEqual(
      [web(state)?.HealthyAllocs, web(state)?.RequireProgressBy],
      [1, '2026-01-01T00:15:00.000Z'],
    );
    report(state, 'a', true, '2026-01-01T00:06:00Z');
    assert.deepEqual(
      [web(state)?.HealthyAllocs, web(state)?.RequireProgressBy],
      [1, '2026-01-01T00:15:00.000Z'],
    );
    report(state, 'b', false, '2026-01-01T00:07:00Z');
    report(state, 'a', false, '2026-01-01T00:08:00Z');
    assert.deepEqual([web(state)?.HealthyAllocs, web(state)?.UnhealthyAllocs], [0, 2]);
    assert.equal(web(state)?.RequireProgressBy, '2026-01-01T00:15:00.000Z');
  });

  test('updates only the health and timestamp of the deployment status', () => {
    const state = deploying({ canary: false });
    report(state, 'a', true, '2026-01-01T00:05:00Z');
    const status = state.snapshot.alloc('a')?.DeploymentStatus;
    assert.equal(status?.ModifyIndex, state.index);
    const again = deploying({ canary: true });
    report(again, 'a', true, '2026-01-01T00:05:00Z');
    assert.deepEqual(again.snapshot.alloc('a')?.DeploymentStatus, {
      Healthy: true,
      Timestamp: '2026-01-01T00:05:00Z',
      Canary: true,
      ModifyIndex: again.index,
    });
  });

  test('sets no deadline if the group has no progress deadline', () => {
    const state = deploying();
    state.write((tx) => {
      const deployment = tx.deployment('d');
      if (deployment)
        upsertDeployment(tx, { ...deployment, TaskGroups: { web: group({ ProgressDeadline: 0 }) } });
    });
    report(state, 'a', true, '2026-01-01T00:05:00Z');
    assert.deepEqual([web(state)?.HealthyAllocs, web(state)?.RequireProgressBy], [1, zeroTime]);
  });
});

describe('health set explicitly', () => {
  test('is counted like reported health, and can fail the deployment in the same batch', () => {
    const state = deploying();
    const evaluation = mockEval({ ID: 'e', JobID: 'web' });
    state.write((tx) =>
      updateDeploymentAllocHealth(tx, {
        deploymentId: 'd',
        healthy: ['a'],
        unhealthy: ['b'],
        timestamp: '2026-01-01T00:01:00Z',
        nowNs: startNs,
        update: {
          DeploymentID: 'd',
          Status: 'failed',
          StatusDescription: 'Failed due to unhealthy allocations',
        },
        evals: [evaluation],
      }),
    );
    assert.deepEqual([web(state)?.HealthyAllocs, web(state)?.UnhealthyAllocs], [1, 1]);
    assert.equal(state.snapshot.deployment('d')?.Status, 'failed');
    assert.ok(state.snapshot.evaluation('e'));
  });

  test('is rejected for allocations that are unknown or belong to another deployment', () => {
    const state = deploying();
    const set = (ids: string[]) => () =>
      state.write((tx) =>
        updateDeploymentAllocHealth(tx, {
          deploymentId: 'd',
          healthy: ids,
          unhealthy: [],
          timestamp: zeroTime,
          nowNs: 1,
        }),
      );
    assert.throws(set(['nobody']), /unknown alloc "nobody"/);
    state.write((tx) => tx.put('allocs', mockAlloc({ ID: 'x', DeploymentID: 'other' })));
    assert.throws(set(['x']), /alloc "x" not part of deployment "d"/);
  });
});

describe('status', () => {
  const set = (state: TestState, Status: string): void =>
    state.write((tx) =>
      updateDeploymentStatus(tx, { update: { DeploymentID: 'd', Status, StatusDescription: 'because' } }),
    );

  test('success makes the job version stable', () => {
    const state = deploying();
    assert.equal(state.snapshot.job('default', 'web')?.Stable, false);
    set(state, 'successful');
    assert.equal(state.snapshot.job('default', 'web')?.Stable, true);
    assert.equal(state.snapshot.jobVersion('default', 'web', 0)?.Stable, true);
    assert.equal(state.snapshot.job('default', 'web')?.Version, 0);
  });

  test('a terminal deployment cannot be updated', () => {
    const state = deploying();
    set(state, 'failed');
    assert.throws(() => set(state, 'running'), { code: 'conflict', message: /has terminal status "failed"/ });
    assert.throws(
      () =>
        state.write((tx) =>
          updateDeploymentStatus(tx, {
            update: { DeploymentID: 'no', Status: 'failed', StatusDescription: '' },
          }),
        ),
      { code: 'not-found' },
    );
  });

  test('a failed deployment can register its rollback job in the same batch', () => {
    const state = deploying();
    const job = state.snapshot.job('default', 'web');
    assert.ok(job);
    state.write((tx) =>
      updateDeploymentStatus(tx, {
        update: { DeploymentID: 'd', Status: 'failed', StatusDescription: 'rolling back' },
        job: { ...job, Priority: 20 },
        evals: [mockEval({ ID: 'e', JobID: 'web' })],
      }),
    );
    assert.deepEqual(
      [state.snapshot.job('default', 'web')?.Version, state.snapshot.job('default', 'web')?.Priority],
      [1, 20],
    );
  });
});

describe('a healthy canary', () => {
  const hourLaterNs = startNs + 3_600e9;
  const put = (state: TestState, ID: string, change: Partial<Allocation>): void =>
    state.write((tx) => {
      const writer = new AllocWriter(tx, hourLaterNs);
      writer.put(
        tx.alloc(ID),
        { ...(tx.alloc('a') ?? assert.fail()), ID, DesiredStatus: 'run', ClientStatus: 'running', ...change },
        { byServer: true },
      );
      writer.finish();
    });
  const afterLoss = (): TestState => {
    const state = deploying({ canaries: 2, canary: true });
    for (const id of ['a', 'b']) report(state, id, true, '2026-01-01T00:00:30Z');
    put(state, 'a', { DesiredStatus: 'stop', ClientStatus: 'lost' });
    return state;
  };

  test('cannot be promoted once it is lost', () => {
    assert.throws(
      () => afterLoss().write((tx) => promoteDeployment(tx, { deploymentId: 'd', nowNs: hourLaterNs })),
      /has 1\/2 healthy allocations/,
    );
  });

  test('counts until its replacement is placed, which gets a new deadline', () => {
    const state = afterLoss();
    assert.equal(web(state)?.HealthyAllocs, 2);
    for (const id of ['c', 'e']) put(state, id, { DeploymentStatus: null });
    assert.deepEqual(
      [web(state)?.HealthyAllocs, web(state)?.RequireProgressBy],
      [1, '2026-01-01T01:10:00.000Z'],
    );
  });

  test('stops counting when it fails', () => {
    const state = deploying({ canaries: 2, canary: true });
    for (const id of ['a', 'b']) report(state, id, true, '2026-01-01T00:00:30Z');
    put(state, 'a', { ClientStatus: 'failed' });
    assert.deepEqual(
      [web(state)?.HealthyAllocs, web(state)?.RequireProgressBy],
      [1, '2026-01-01T01:10:00.000Z'],
    );
  });

  for (const Migrate of [true, false])
    test(`and its namesake count as ${Migrate ? 'one during a drain' : 'two if both stay'}`, () => {
      const state = deploying({ canaries: 2, canary: true });
      put(state, 'c', {});
      put(state, 'a', { DesiredTransition: { ...mockAlloc().DesiredTransition, Migrate } });
      for (const id of ['a', 'c']) report(state, id, true, '2026-01-01T00:00:30Z');
      assert.equal(web(state)?.HealthyAllocs, Migrate ? 1 : 2);
    });

  test('counts again when it returns', () => {
    const state = afterLoss();
    put(state, 'c', { DeploymentStatus: null });
    put(state, 'a', { ClientStatus: 'unknown' });
    assert.equal(web(state)?.HealthyAllocs, 2);
  });
});

describe('promotion', () => {
  const promote = (state: TestState, groups?: string[]): void =>
    state.write((tx) =>
      promoteDeployment(tx, { deploymentId: 'd', nowNs: startNs + 60e9, ...(groups ? { groups } : {}) }),
    );

  test('requires healthy canaries, and reports how many are healthy', () => {
    const state = deploying({ canaries: 2, canary: true });
    assert.deepEqual(web(state)?.PlacedCanaries, ['a', 'b']);
    report(state, 'a', true, '2026-01-01T00:00:30Z');
    assert.throws(() => promote(state), {
      code: 'conflict',
      message: '1 error occurred:\n\t* Task group "web" has 1/2 healthy allocations\n\n',
    });
  });

  test('marks the groups, restarts the deadline and makes the canaries ordinary allocations', () => {
    const state = deploying({ canaries: 2, canary: true });
    for (const id of ['a', 'b']) report(state, id, true, '2026-01-01T00:00:30Z');
    promote(state);
    assert.deepEqual(
      [web(state)?.Promoted, web(state)?.RequireProgressBy],
      [true, '2026-01-01T00:11:00.000Z'],
    );
    assert.equal(state.snapshot.deployment('d')?.StatusDescription, 'Deployment is running');
    assert.equal(state.snapshot.alloc('a')?.DeploymentStatus?.Canary, false);
    assert.deepEqual([web(state)?.HealthyAllocs, web(state)?.PlacedAllocs], [2, 2]);
  });

  test('of an already promoted group does not check its canaries', () => {
    const state = deploying({ canaries: 2, canary: true });
    for (const id of ['a', 'b']) report(state, id, true, '2026-01-01T00:00:30Z');
    promote(state);
    report(state, 'a', false, '2026-01-01T00:01:30Z');
    const before = web(state);
    promote(state);
    assert.deepEqual(web(state), before);
  });

  test('of another group leaves this group unchanged', () => {
    const state = deploying({ canaries: 2, canary: true });
    promote(state, ['other']);
    assert.equal(web(state)?.Promoted, false);
  });
});

test('one write updates the counts of each affected group, and leaves the others unchanged', () => {
  const state = new TestState();
  const TaskGroups = { web: group(), db: group(), idle: group() };
  const deployment = make(Deployment, { ID: 'd', Namespace: 'default', JobID: 'web', TaskGroups });
  const placed = ['web', 'db', 'web'].map((TaskGroup) => ({
    ...mockAlloc({ DeploymentID: 'd', NodeID: 'n' }),
    TaskGroup,
  }));
  const none = { nodeUpdate: new Map(), nodePreemptions: new Map(), deploymentUpdates: [] };
  const result = { ...none, nodeAllocation: new Map([['n', placed]]), deployment };
  state.write((tx) => upsertPlanResults(tx, { result, job: null, evalId: '', nowNs: startNs }));
  const groups = Object.entries(state.snapshot.deployment('d')?.TaskGroups ?? {});
  assert.deepEqual(
    groups.map(([name, { PlacedAllocs }]) => `${name} ${PlacedAllocs}`),
    ['web 2', 'db 1', 'idle 0'],
  );
});

test('the latest deployment of a job is the newest one', () => {
  const state = deploying();
  const first = state.snapshot.deployment('d');
  assert.ok(first);
  state.write((tx) => upsertDeployment(tx, { ...first, ID: '0-sorts-first' }));
  assert.equal(state.snapshot.latestDeployment('default', 'web')?.ID, '0-sorts-first');
  assert.equal(state.snapshot.latestDeployment('default', 'nothing'), undefined);
  state.write((tx) => deleteDeployments(tx, ['0-sorts-first', 'gone']));
  assert.equal(state.snapshot.latestDeployment('default', 'web')?.ID, 'd');
});

test('a report is stored even if its group is missing from the deployment and named like a prototype member', () => {
  const state = deploying();
  const job = mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Name: '__proto__' })] });
  const alloc = mockAlloc({ ID: 'c', Job: job, TaskGroup: '__proto__', DeploymentID: 'd', NodeID: 'n' });
  const result = {
    nodeAllocation: new Map([['n', [alloc]]]),
    nodeUpdate: new Map(),
    nodePreemptions: new Map(),
    deployment: null,
    deploymentUpdates: [],
  };
  state.write((tx) => upsertPlanResults(tx, { result, job, evalId: '', nowNs: startNs }));
  const DeploymentStatus = { Healthy: true, Timestamp: zeroTime, Canary: false, ModifyIndex: 0 };
  const written = state.write((tx) =>
    updateAllocsFromClient(tx, { allocs: [{ ...alloc, DeploymentStatus }], nowNs: startNs }),
  );
  assert.deepEqual(
    written.map(({ ID }) => ID),
    ['c'],
  );
});
