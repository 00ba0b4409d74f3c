// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  type Allocation,
  Deployment,
  DeploymentState,
  type Evaluation,
  type Job,
  make,
  Namespace,
  NamespaceCapabilities,
  SentinelPolicy,
  zeroTime,
} from '@serai/api';
import { seededRandom } from '#base';
import { restartDeadlines, setStable, stopJob, upsertDeployment, upsertJob, upsertPlanResults } from '#state';
import { mockAlloc, mockJob, mockTask, mockTaskGroup, TestState, VirtualClock } from '#testing';
import { stampNow } from '../core/stamp.ts';
import {
  advanceDeployment,
  type DeploymentStepOptions,
  failDeployment,
  failedByProgress,
  progressDeadlineMs,
} from './deployment-steps.ts';

const clock = new VirtualClock();
const options = (): DeploymentStepOptions => ({
  trackedVersions: 6,
  stamp: stampNow({ clock, random: seededRandom(clock.nowMs()) }),
});
const minuteNs = 60e9;
const at = (minutes: number): string => new Date(clock.nowMs() + minutes * 60_000).toISOString();

const web = (text: string): Job =>
  mockJob({
    ID: 'web',
    TaskGroups: [mockTaskGroup({ Count: 2, Tasks: [mockTask({ Env: { V: text } })] })],
  });

function group(fields: Partial<DeploymentState> = {}): DeploymentState {
  return make(DeploymentState, {
    DesiredTotal: 2,
    ProgressDeadline: 10 * minuteNs,
    RequireProgressBy: at(10),
    ...fields,
  });
}

interface World {
  readonly state: TestState;
  readonly deployment: () => Deployment;
  readonly evals: () => readonly Evaluation[];
}

/** Takes the job versions in order. The deployment belongs to the last one. */
function world(
  of: {
    versions?: readonly Job[];
    stable?: readonly number[];
    groups?: Record<string, DeploymentState>;
    status?: string;
    allocs?: readonly Partial<Allocation>[];
  } = {},
): World {
  const state = new TestState();
  const versions = of.versions ?? [web('a'), web('b')];
  for (const job of versions) state.write((tx) => upsertJob(tx, { job }));
  for (const version of of.stable ?? []) {
    state.write((tx) => setStable(tx, { namespace: 'default', jobId: 'web', version }, true));
  }
  const job = state.snapshot.job('default', 'web');
  assert.ok(job);
  const deployment = make(Deployment, {
    ID: 'd',
    Namespace: 'default',
    JobID: 'web',
    JobVersion: job.Version,
    JobCreateIndex: job.CreateIndex,
    Status: of.status ?? 'running',
    EvalPriority: 60,
    TaskGroups: of.groups ?? { web: group() },
  });
  state.write((tx) => upsertDeployment(tx, deployment));
  const allocs = (of.allocs ?? []).map((fields, index) =>
    mockAlloc({ ID: `a${index}`, index, Job: job, DeploymentID: 'd', ...fields }),
  );
  state.write((tx) =>
    upsertPlanResults(tx, {
      result: {
        nodeUpdate: new Map(),
        nodePreemptions: new Map(),
        nodeAllocation: new Map([['', allocs]]),
        deployment: null,
        deploymentUpdates: [],
      },
      job,
      evalId: '',
      nowNs: clock.nowNs(),
    }),
  );
  return {
    state,
    deployment: () => {
      const found = state.snapshot.deployment('d');
      assert.ok(found);
      return found;
    },
    evals: () => state.snapshot.evalsByJob('default', 'web'),
  };
}

const health = (Healthy: boolean | null, Canary = false): Pick<Allocation, 'DeploymentStatus'> => ({
  DeploymentStatus: { Healthy, Canary, Timestamp: clock.nowIso(), ModifyIndex: 0 },
});
const advance = ({ state }: World): void => state.write((tx) => advanceDeployment(tx, 'd', options()));
const fail = (of: World): number | undefined =>
  of.state.write((tx) =>
    failDeployment(tx, { deployment: of.deployment(), description: failedByProgress }, options()),
  );

describe('the next step of a deployment', () => {
  test("creates an evaluation with the deployment's priority", () => {
    const of = world({ allocs: [health(true)] });
    advance(of);
    assert.deepEqual(
      of.evals().map((e) => [e.TriggeredBy, e.Priority, e.DeploymentID, e.Status]),
      [['deployment-watcher', 60, 'd', 'pending']],
    );
  });

  test('marks each unhealthy allocation for rescheduling once', () => {
    const of = world({ allocs: [health(false), health(null), health(true)] });
    advance(of);
    const flags = (): unknown[] =>
      ['a0', 'a1', 'a2'].map((id) => of.state.snapshot.alloc(id)?.DesiredTransition.Reschedule);
    assert.deepEqual(flags(), [true, null, null]);
    const index = of.state.snapshot.alloc('a0')?.ModifyIndex;
    advance(of);
    assert.equal(of.state.snapshot.alloc('a0')?.ModifyIndex, index, 'not written again');
    assert.equal(of.deployment().Status, 'running');
  });

  test('fails the deployment on an unhealthy allocation if the group has no progress deadline', () => {
    const of = world({
      groups: { web: group({ ProgressDeadline: 0, RequireProgressBy: zeroTime }) },
      allocs: [health(false)],
    });
    advance(of);
    assert.deepEqual(
      [of.deployment().Status, of.deployment().StatusDescription],
      ['failed', 'Failed due to unhealthy allocations'],
    );
  });

  test('promotes when every canary group has auto_promote and all canaries are healthy', () => {
    const canaries = { DesiredCanaries: 1, AutoPromote: true };
    const of = world({
      groups: { web: group(canaries) },
      allocs: [{ ...health(true, true) }],
    });
    advance(of);
    assert.equal(of.deployment().TaskGroups?.['web']?.Promoted, true);
    assert.equal(of.evals().length, 1);
    const manual = world({
      groups: { web: group(canaries), db: group({ DesiredCanaries: 1 }) },
      allocs: [health(true, true)],
    });
    advance(manual);
    assert.equal(manual.deployment().TaskGroups?.['web']?.Promoted, false);
    const waiting = world({
      groups: { web: group({ ...canaries, DesiredCanaries: 2 }) },
      allocs: [health(true, true)],
    });
    advance(waiting);
    assert.equal(waiting.deployment().TaskGroups?.['web']?.Promoted, false);
    const paused = world({
      status: 'paused',
      groups: { web: group(canaries) },
      allocs: [health(true, true)],
    });
    advance(paused);
    assert.equal(paused.deployment().TaskGroups?.['web']?.Promoted, false);
  });

  test('does nothing for a terminal or missing deployment, a newer job version or a stopped job', () => {
    for (const status of ['failed', 'successful', 'cancelled']) {
      const of = world({ status, allocs: [health(true)] });
      assert.equal(of.state.dryRun((tx) => advanceDeployment(tx, 'd', options())).size, 0, status);
      assert.equal(of.state.dryRun((tx) => advanceDeployment(tx, 'nope', options())).size, 0);
    }
    const newer = world();
    newer.state.write((tx) => upsertJob(tx, { job: web('c') }));
    const stopped = world();
    stopped.state.write((tx) => stopJob(tx, { namespace: 'default', jobId: 'web', nowNs: 1 }));
    for (const each of [newer, stopped]) {
      assert.equal(each.state.dryRun((tx) => advanceDeployment(tx, 'd', options())).size, 0);
    }
  });
});

describe('a deployment that fails', () => {
  const reverting = { web: group({ AutoRevert: true }) };

  test('without auto_revert leaves the job unchanged and creates an evaluation', () => {
    const of = world({ stable: [0] });
    assert.equal(fail(of), undefined);
    assert.deepEqual(
      [of.deployment().Status, of.deployment().StatusDescription],
      ['failed', 'Failed due to progress deadline'],
    );
    assert.equal(of.state.snapshot.job('default', 'web')?.Version, 1);
    assert.equal(of.evals().length, 1);
  });

  test('does not roll back to a version that its namespace no longer allows', () => {
    const of = world({ stable: [0], groups: reverting });
    const Capabilities = make(NamespaceCapabilities, { EnabledTaskDrivers: ['qemu'] });
    of.state.write((tx) => tx.put('namespaces', make(Namespace, { Name: 'default', Capabilities })));
    assert.equal(fail(of), undefined);
    assert.equal(of.state.snapshot.job('default', 'web')?.Version, 1);
    assert.match(
      of.deployment().StatusDescription,
      /version 0, which is no longer allowed: used task driver/,
    );
  });

  for (const [EnforcementLevel, isNewer, revertedTo] of [
    ['hard-mandatory', true, undefined],
    ['hard-mandatory', false, undefined],
    ['soft-mandatory', true, undefined],
    ['soft-mandatory', false, 0],
    ['advisory', true, 0],
  ] as const) {
    const policy = `${isNewer ? 'a newer' : 'an older'} ${EnforcementLevel} policy`;
    test(`${revertedTo === 0 ? 'goes' : 'does not go'} back to a version that fails ${policy}`, () => {
      const of = world({ stable: [0], groups: reverting });
      const row = { Name: 'never', Policy: 'main = rule { false }', EnforcementLevel };
      of.state.write((tx) =>
        tx.put('sentinelPolicies', make(SentinelPolicy, { ...row, ModifyIndex: isNewer ? tx.index : 0 })),
      );
      assert.equal(fail(of), revertedTo);
      assert.equal(
        /Sentinel policy never rejects it$/.test(of.deployment().StatusDescription),
        revertedTo !== 0,
      );
    });
  }

  test('rolls back to the newest stable version by registering it as a new version', () => {
    const of = world({
      versions: [web('a'), web('b'), web('c'), web('bad')],
      stable: [0, 1],
      groups: reverting,
    });
    assert.equal(fail(of), 1);
    const job = of.state.snapshot.job('default', 'web');
    assert.deepEqual(
      [job?.Version, job?.Stable, job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['V'], job?.SubmitTime],
      [4, false, 'b', clock.nowNs()],
    );
    assert.equal(
      of.deployment().StatusDescription,
      'Failed due to progress deadline - rolling back to job version 1',
    );
    const [evaluation] = of.evals();
    assert.deepEqual(
      [of.evals().length, evaluation?.TriggeredBy, evaluation?.JobModifyIndex],
      [1, 'deployment-watcher', job?.JobModifyIndex],
    );
  });

  test('does not roll back to a version with the same specification as the current one', () => {
    const of = world({ versions: [web('a'), web('b'), web('a')], stable: [0], groups: reverting });
    assert.equal(fail(of), undefined);
    assert.equal(
      of.deployment().StatusDescription,
      'Failed due to progress deadline - not rolling back to stable job version 0 as current job has same specification',
    );
    assert.equal(of.state.snapshot.job('default', 'web')?.Version, 2);
  });

  test('rolls back to the same specification if its tag was pinned to another image', () => {
    const pinned = (Reference: string): Job => ({
      ...web('a'),
      Release: { StartVersion: 0, Groups: { web: { Images: { web: { Reference } } } } },
    });
    assert.equal(
      fail(world({ versions: [pinned('good'), pinned('bad')], stable: [0], groups: reverting })),
      0,
    );
  });

  test('reports that there is no stable version to roll back to', () => {
    const of = world({ groups: reverting });
    fail(of);
    assert.equal(
      of.deployment().StatusDescription,
      'Failed due to progress deadline - no stable job version to auto revert to',
    );
  });

  test('for an older job version leaves the newer version unchanged', () => {
    const of = world({ stable: [0], groups: reverting });
    of.state.write((tx) => upsertJob(tx, { job: web('c') }));
    assert.equal(fail(of), undefined);
    assert.equal(of.state.snapshot.job('default', 'web')?.Version, 2);
    assert.equal(of.deployment().Status, 'failed');
  });

  test('keeps the configured number of job versions', () => {
    const of = world({ versions: [web('a'), web('b'), web('c'), web('d')], stable: [0], groups: reverting });
    of.state.write((tx) =>
      failDeployment(
        tx,
        { deployment: of.deployment(), description: failedByProgress },
        { ...options(), trackedVersions: 2 },
      ),
    );
    assert.deepEqual(
      of.state.snapshot.jobVersions('default', 'web').map((job) => job.Version),
      [4, 0],
    );
  });
});

describe('the progress deadline', () => {
  const due = (groups: Record<string, DeploymentState>, Status = 'running'): number =>
    progressDeadlineMs(make(Deployment, { Status, TaskGroups: groups }));

  test('is the earliest deadline among the unfinished groups', () => {
    const groups = {
      done: group({ HealthyAllocs: 2, RequireProgressBy: at(1) }),
      late: group({ RequireProgressBy: at(9) }),
      early: group({ HealthyAllocs: 1, RequireProgressBy: at(5) }),
    };
    assert.equal(due(groups), Date.parse(at(5)));
  });

  test('is unset before the first placement, while paused, and after the deployment ends', () => {
    assert.equal(due({ web: group({ RequireProgressBy: zeroTime }) }), 0);
    for (const status of ['paused', 'failed', 'successful']) assert.equal(due({ web: group() }, status), 0);
    assert.equal(due({}), 0);
  });

  test('is unset while healthy canaries await promotion, and applies again afterward', () => {
    const canaries = { DesiredCanaries: 2, HealthyAllocs: 2, DesiredTotal: 4 };
    assert.equal(due({ web: group(canaries) }), 0);
    assert.notEqual(due({ web: group({ ...canaries, HealthyAllocs: 1 }) }), 0);
    assert.notEqual(due({ web: group({ ...canaries, Promoted: true }) }), 0);
    assert.equal(due({ web: group({ ...canaries, Promoted: true, HealthyAllocs: 4 }) }), 0);
  });

  test('restarts when a paused deployment resumes', () => {
    const state = new TestState();
    const deployment = make(Deployment, {
      ID: 'd',
      TaskGroups: { web: group({ RequireProgressBy: at(-30) }), new: group({ RequireProgressBy: zeroTime }) },
    });
    state.write((tx) => restartDeadlines(tx, deployment, clock.nowMs() * 1e6));
    const { TaskGroups } = state.snapshot.deployment('d') ?? {};
    assert.equal(TaskGroups?.['web']?.RequireProgressBy, at(10));
    assert.equal(TaskGroups?.['new']?.RequireProgressBy, zeroTime, 'it has not begun');
  });
});
