// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  type Allocation,
  AllocDeploymentStatus,
  Deployment,
  type Evaluation,
  type Job,
  make,
  Namespace,
  type ReschedulePolicy,
  TaskGroupHostVolumeClaim,
  VolumeRequest,
} from '@serai/api';
import { runToCompletion } from '#base';
import {
  replaceIngressHosts,
  upsertDeployment,
  upsertEvals,
  upsertJob,
  upsertNode,
  upsertPlanResults,
} from '#state';
import {
  mockAlloc,
  mockBatchJob,
  mockEvalOf,
  mockJob,
  mockNode,
  mockService,
  mockSysbatchJob,
  mockSystemJob,
  mockTaskGroup,
  TestState,
} from '#testing';
import {
  type Garbage,
  type GcCutoffs,
  gatherGarbage,
  indexTimesOf,
  isJobCollectable,
  maxCollected,
} from './garbage.ts';

const everything: GcCutoffs = {
  evals: Number.POSITIVE_INFINITY,
  batchEvals: Number.POSITIVE_INFINITY,
  jobs: Number.POSITIVE_INFINITY,
  deployments: Number.POSITIVE_INFINITY,
  nodes: Number.POSITIVE_INFINITY,
};
const nothing: GcCutoffs = { evals: 0, batchEvals: 0, jobs: 0, deployments: 0, nodes: 0 };

class World {
  readonly state = new TestState();

  job(job: Job): Job {
    return this.state.write((tx) => upsertJob(tx, { job }));
  }
  evals(...evals: Evaluation[]): this {
    this.state.write((tx) => upsertEvals(tx, evals));
    return this;
  }
  allocs(...allocs: Allocation[]): this {
    this.state.write((tx) =>
      upsertPlanResults(tx, {
        result: {
          nodeUpdate: new Map(),
          nodePreemptions: new Map(),
          nodeAllocation: new Map([['', allocs]]),
          deployment: null,
          deploymentUpdates: [],
        },
        job: null,
        evalId: '',
        nowNs: 1,
      }),
    );
    return this;
  }
  find(cutoffs: Partial<GcCutoffs> = everything): Garbage {
    return runToCompletion(gatherGarbage(this.state.snapshot, { ...nothing, ...cutoffs }));
  }
}

const done = { Status: 'complete' };
const ended = { ClientStatus: 'complete' };
const stopped = { DesiredStatus: 'stop', ClientStatus: 'complete' };
const unlimited: ReschedulePolicy = {
  Attempts: 0,
  Interval: 0,
  Delay: 1,
  DelayFunction: 'constant',
  MaxDelay: 0,
  Unlimited: true,
};

describe('jobs', () => {
  test('batch and sysbatch jobs are collectable, and other jobs only when stopped', () => {
    const Periodic = {
      Enabled: true,
      Spec: '',
      Specs: null,
      SpecType: 'cron',
      ProhibitOverlap: false,
      TimeZone: '',
    };
    assert.ok(isJobCollectable(mockBatchJob()));
    assert.ok(isJobCollectable(mockSysbatchJob()));
    for (const job of [mockJob(), mockSystemJob(), mockBatchJob({ Periodic })]) {
      assert.ok(!isJobCollectable(job), job.Type);
      assert.ok(isJobCollectable({ ...job, Stop: true }), job.Type);
    }
  });

  test('a stopped job is kept while it holds an ingress route', () => {
    const world = new World();
    const publish = (ID: string, tags: string, fields: Partial<Job> = {}): void => {
      const Services = [mockService({ Tags: tags.split(' ').map((tag) => `ingress.${tag}`) })];
      const job = world.job(
        mockJob({ ID, Stop: true, TaskGroups: [mockTaskGroup({ Services })], ...fields }),
      );
      world.evals(mockEvalOf(job, { ID, ...done }));
    };
    const owners = { 'a.test': 'default', 'b.test': 'default', 'c.test': 'deleted' };
    world.state.write((tx) => {
      for (const Name of ['default', 'other']) tx.put('namespaces', make(Namespace, { Name }));
      const hosts = Object.entries(owners).map(([Name, owner]) => ({ Name, Namespace: owner, JobID: '' }));
      replaceIngressHosts(tx, new Map(hosts.map((host) => [host.Name, host])));
    });
    publish('site', 'host=a.test', { Stop: false });
    publish('guarded', 'host=a.test path=/admin allow=192.0.2.1');
    publish('only', 'host=b.test');
    publish('superseded', 'host=a.test');
    publish('not-owner', 'host=b.test', { Namespace: 'other' });
    publish('orphan', 'host=c.test', { Namespace: 'deleted' });
    const collected = world.find().jobs.map(({ id }) => id);
    assert.deepEqual(collected.sort(), ['not-owner', 'orphan', 'superseded']);
  });

  test('a completed job is kept for as long as a stopped job that depends on it', () => {
    const world = new World();
    const migrate = world.job(mockBatchJob({ ID: 'migrate' }));
    world.evals(mockEvalOf(migrate, { ID: 'e1', ...done }));
    const beforeStop = world.state.index;
    const web = world.job(mockJob({ ID: 'web', Stop: true, DependsOn: ['migrate'] }));
    world.evals(mockEvalOf(web, { ID: 'e2', ...done }));
    assert.deepEqual(world.find({ jobs: beforeStop }).jobs, []);
    assert.deepEqual(
      world.find().jobs.map(({ id }) => id),
      ['web', 'migrate'],
    );
  });

  test('a dead batch job is collected with its evaluations and allocations', () => {
    const world = new World();
    const job = world.job(mockBatchJob({ ID: 'sums' }));
    world.evals(mockEvalOf(job, { ID: 'e1', ...done }));
    world.allocs(mockAlloc({ ID: 'a1', Job: job, EvalID: 'e1', ...ended }));
    const found = world.find();
    const { ModifyIndex: modifyIndex } = world.state.snapshot.job('default', 'sums') ?? { ModifyIndex: 0 };
    assert.deepEqual(found.jobs, [
      { namespace: 'default', id: 'sums', modifyIndex, evals: ['e1'], allocs: ['a1'] },
    ]);
    assert.deepEqual([found.evals, found.allocs], [[], []], 'they are listed once');
  });

  test('a job is kept while it has open evaluations or running allocations, or is too recent', () => {
    const open: readonly Partial<Evaluation>[] = [{ Status: 'pending' }, { Status: 'blocked' }];
    for (const fields of open) {
      const world = new World();
      const job = world.job(mockBatchJob({ ID: 'sums', Stop: true }));
      world.evals(mockEvalOf(job, { ID: 'e1', ...fields }));
      assert.deepEqual(world.find().jobs, []);
    }
    const running = new World();
    const job = running.job(mockBatchJob({ ID: 'sums', Stop: true }));
    running.evals(mockEvalOf(job, { ID: 'e1', ...done }));
    running.allocs(
      mockAlloc({ ID: 'a1', Job: job, EvalID: 'e1', DesiredStatus: 'stop', ClientStatus: 'running' }),
    );
    assert.deepEqual(running.find().jobs, [], 'its client still runs it');
    const young = new World();
    const fresh = young.job(mockBatchJob({ ID: 'sums' }));
    young.evals(mockEvalOf(fresh, done));
    assert.deepEqual(young.find({ jobs: young.state.index - 1 }).jobs, []);
    assert.equal(young.find({ jobs: young.state.index }).jobs.length, 1);
  });

  test('a dead service job is kept until it is stopped', () => {
    const world = new World();
    const job = world.job(mockJob({ ID: 'web' }));
    world.evals(mockEvalOf(job, { ID: 'e1', ...done }));
    assert.equal(world.state.snapshot.job('default', 'web')?.Status, 'dead');
    assert.deepEqual(world.find().jobs, []);
    world.job(mockJob({ ID: 'web', Stop: true }));
    assert.equal(world.find().jobs.length, 1);
  });
});

describe('evaluations and allocations', () => {
  const group = (ReschedulePolicy: ReschedulePolicy | null): Job =>
    mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ ReschedulePolicy })] });

  test('an evaluation is collected with all its allocations or not at all', () => {
    const world = new World();
    const job = world.job(group(null));
    world.evals(mockEvalOf(job, { ID: 'e1', ...done }), mockEvalOf(job, { ID: 'e2', ...done }));
    world.allocs(
      mockAlloc({ ID: 'a1', Job: job, EvalID: 'e1', ...stopped }),
      mockAlloc({ ID: 'a2', Job: job, EvalID: 'e1', ClientStatus: 'running' }),
      mockAlloc({ ID: 'a3', Job: job, EvalID: 'e2', ...stopped }),
    );
    const { evals, allocs } = world.find();
    assert.deepEqual([evals, allocs], [['e2'], ['a3']]);
  });

  test('while a failed evaluation stays for its allocations, so does the last one that succeeded', () => {
    const world = new World();
    const job = world.job(mockSystemJob());
    world.evals(mockEvalOf(job, { ID: 'failed', Status: 'failed' }));
    for (const ID of ['earlier', 'last']) world.evals(mockEvalOf(job, { ID, ...done }));
    assert.deepEqual(world.find().evals, ['failed', 'earlier', 'last']);

    world.allocs(mockAlloc({ Job: job, EvalID: 'failed', ClientStatus: 'running' }));
    assert.deepEqual(world.find().evals, ['earlier']);
  });

  test('batch and service evaluations have separate thresholds', () => {
    const world = new World();
    const service = world.job(group(null));
    const batch = world.job(mockBatchJob({ ID: 'sums' }));
    world.evals(
      mockEvalOf(service, { ID: 's', ...done }),
      mockEvalOf(batch, { ID: 'b', Status: 'canceled' }),
    );
    assert.deepEqual(world.find({ evals: world.state.index }).evals, ['s']);
    assert.deepEqual(world.find({ batchEvals: world.state.index }).evals, ['b']);
    assert.deepEqual(world.find({ evals: world.state.index - 1 }).evals, []);
  });

  test('terminal allocations of an unfinished batch version are kept, so that they do not run again', () => {
    for (const make_ of [mockBatchJob, mockSysbatchJob]) {
      const world = new World();
      const old = world.job(make_({ ID: 'sums', Meta: { v: '0' } }));
      const job = world.job(make_({ ID: 'sums', Meta: { v: '1' } }));
      world.evals(mockEvalOf(old, { ID: 'e0', ...done }), mockEvalOf(job, { ID: 'e1', ...done }));
      world.allocs(
        mockAlloc({ ID: 'old', Job: old, EvalID: 'e0', ...ended }),
        mockAlloc({ ID: 'now', Job: job, EvalID: 'e1', ...ended }),
        mockAlloc({ ID: 'runs', Job: job, EvalID: 'e1', ClientStatus: 'running' }),
      );
      assert.deepEqual(world.find().allocs, ['old'], job.Type);
    }
  });

  test('a failed allocation is kept until it is replaced or stopped', () => {
    const failed = { ClientStatus: 'failed' };
    const cases: readonly [string, ReschedulePolicy | null, Partial<Allocation>, boolean][] = [
      ['no policy', null, failed, false],
      ['no attempts', { ...unlimited, Unlimited: false }, failed, false],
      ['unlimited', unlimited, failed, false],
      ['some attempts', { ...unlimited, Unlimited: false, Attempts: 2 }, failed, false],
      ['replaced', unlimited, { ...failed, NextAllocation: 'next' }, true],
      ['stopped', unlimited, { ...failed, DesiredStatus: 'stop' }, true],
      ['lost', unlimited, { ClientStatus: 'lost', DesiredStatus: 'stop' }, true],
    ];
    for (const [what, policy, fields, goes] of cases) {
      const world = new World();
      const job = world.job(group(policy));
      world.evals(mockEvalOf(job, { ID: 'e1', ...done }));
      world.allocs(mockAlloc({ ID: 'a1', Job: job, EvalID: 'e1', ...fields }));
      assert.deepEqual(world.find().allocs, goes ? ['a1'] : [], what);
    }
  });

  test('terminal allocations of a purged or re-registered job are collected', () => {
    const world = new World();
    const before = mockJob({
      ID: 'web',
      CreateIndex: 1,
      TaskGroups: [mockTaskGroup({ ReschedulePolicy: unlimited })],
    });
    world.job(mockJob({ ID: 'web' }));
    world.allocs(
      mockAlloc({ ID: 'before', Job: { ...before, CreateIndex: 1000 }, ClientStatus: 'failed' }),
      mockAlloc({ ID: 'purged', Job: mockBatchJob({ ID: 'gone' }), ...ended }),
    );
    assert.deepEqual(world.find().allocs.toSorted(), ['before', 'purged'], 'their evaluations are gone');
  });

  test('orphaned allocations whose evaluation was deleted are collected', () => {
    const world = new World();
    const job = world.job(group(null));
    world.evals(mockEvalOf(job, { ID: 'e1', Status: 'pending' }));
    world.allocs(
      mockAlloc({ ID: 'orphan', Job: job, EvalID: 'deleted', ...stopped }),
      mockAlloc({ ID: 'runs', Job: job, EvalID: 'deleted', ClientStatus: 'running' }),
      mockAlloc({ ID: 'child', Job: job, EvalID: 'e1', ...stopped }),
    );
    assert.deepEqual(world.find().allocs, ['orphan']);
    assert.deepEqual(world.find({ evals: 1 }).allocs, []);
  });
});

describe('deployments and nodes', () => {
  const deployment = (ID: string, fields: Partial<Deployment>): Deployment =>
    make(Deployment, { ID, Namespace: 'default', JobID: 'web', Status: 'successful', ...fields });

  test('a terminal deployment is collected unless it has running allocations or belongs to the current version', () => {
    const world = new World();
    const job = world.job(mockJob({ ID: 'web' }));
    const of = { JobCreateIndex: job.CreateIndex };
    for (const [id, fields] of [
      ['active', { Status: 'running', JobVersion: 7 }],
      ['newest', { ...of, Status: 'failed', JobVersion: job.Version }],
      ['used', { ...of, JobVersion: 7 }],
      ['old', { ...of, JobVersion: 7 }],
      ['before', { JobCreateIndex: 1000, JobVersion: job.Version }],
    ] as const) {
      world.state.write((tx) => upsertDeployment(tx, deployment(id, fields)));
    }
    world.allocs(
      mockAlloc({ ID: 'a1', Job: job, DeploymentID: 'used', ClientStatus: 'running' }),
      mockAlloc({ ID: 'a2', Job: job, DeploymentID: 'old', ...stopped }),
    );
    assert.deepEqual(world.find().deployments.toSorted(), ['before', 'old']);
    assert.deepEqual(world.find({ deployments: 1 }).deployments, []);
    world.job({ ...job, Stop: true });
    assert.ok(world.find().deployments.includes('newest'), 'of a stopped job it goes');
  });

  test('an instance that an open deployment still counts is kept', () => {
    const world = new World();
    const job = world.job(mockJob({ ID: 'web' }));
    const set = (Status: string) =>
      world.state.write((tx) => upsertDeployment(tx, deployment('d', { Status })));
    const DeploymentStatus = make(AllocDeploymentStatus, { Healthy: true });
    const fields = { Job: job, DeploymentID: 'd', DeploymentStatus, ...stopped };
    set('running');
    world.allocs(
      mockAlloc({ ID: 'counted', ...fields }),
      mockAlloc({ ID: 'replaced', NextAllocation: 'next', ...fields }),
    );
    assert.deepEqual(world.find().allocs, ['replaced']);
    set('successful');
    assert.deepEqual(world.find().allocs.toSorted(), ['counted', 'replaced']);
  });

  test('a node is collected when it is down and has no allocations that should run', () => {
    const world = new World();
    const nodes = [
      mockNode({ ID: 'down', Status: 'down' }),
      mockNode({ ID: 'up' }),
      mockNode({ ID: 'out', Status: 'disconnected' }),
      mockNode({ ID: 'busy', Status: 'down' }),
    ];
    for (const node of nodes) world.state.write((tx) => upsertNode(tx, { node, nowIso: '' }));
    const job = world.job(mockJob({ ID: 'web' }));
    world.allocs(mockAlloc({ ID: 'a1', Job: job, NodeID: 'busy', ClientStatus: 'running' }));
    assert.deepEqual(world.find().nodes, ['down']);
    assert.deepEqual(world.find({ nodes: 2 - 1 }).nodes, ['down'], 'age counts');
    assert.deepEqual(world.find({ nodes: 0 }).nodes, []);
  });

  test('stopping allocations on down or missing nodes are identified as strays', () => {
    const world = new World();
    for (const node of [mockNode({ ID: 'down', Status: 'down' }), mockNode({ ID: 'up' })]) {
      world.state.write((tx) => upsertNode(tx, { node, nowIso: '' }));
    }
    const job = mockJob({ ID: 'web' });
    const stopping = { Job: job, DesiredStatus: 'stop', ClientStatus: 'running' };
    world.allocs(
      mockAlloc({ ID: 's1', NodeID: 'down', ...stopping }),
      mockAlloc({ ID: 's2', NodeID: 'gone', ...stopping }),
      mockAlloc({ ID: 's3', NodeID: 'up', ...stopping }),
      mockAlloc({ ID: 's4', NodeID: 'down', Job: job, ClientStatus: 'running' }),
    );
    assert.deepEqual(
      world
        .find()
        .stray.map((alloc) => alloc.ID)
        .sort(),
      ['s1', 's2'],
    );
  });
});

test('a collection round is bounded, and never separates an evaluation from its allocations', () => {
  const world = new World();
  const job = world.job(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ ReschedulePolicy: null })] }));
  const perEval = 700;
  for (let e = 0; e < 12; e++) {
    world.evals(mockEvalOf(job, { ID: `e${e}`, ...done }));
    world.allocs(
      ...Array.from({ length: perEval }, (_, i) =>
        mockAlloc({ ID: `a${e}-${i}`, Job: job, EvalID: `e${e}`, ...stopped }),
      ),
    );
  }
  const { evals, allocs } = world.find();
  assert.equal(allocs.length, evals.length * perEval);
  assert.ok(allocs.length <= maxCollected + perEval && allocs.length >= maxCollected - perEval);
});

test('index times are derived from immutable creation times', () => {
  const world = new World();
  const job = world.job(mockJob({ ID: 'web' }));
  world.evals(mockEvalOf(job, { ID: 'e1', CreateTime: 7e6, ModifyTime: 9e6 }));
  world.allocs(mockAlloc({ ID: 'a1', Job: job, CreateTime: 8e6 }));
  assert.deepEqual(
    [...indexTimesOf(world.state.snapshot)],
    [
      { index: 2, timeMs: 7 },
      { index: 3, timeMs: 8 },
    ],
  );
});

test('a large state is scanned in slices', () => {
  const world = new World();
  const job = world.job(mockJob({ ID: 'web' }));
  for (let e = 0; e < 20; e++) {
    world.allocs(
      ...Array.from({ length: 1_000 }, (_, i) =>
        mockAlloc({ ID: `a${e}-${i}`, Job: job, EvalID: 'none', ClientStatus: 'running' }),
      ),
    );
  }
  const slices = gatherGarbage(world.state.snapshot, everything);
  let pauses = 0;
  let slice = slices.next();
  for (; !slice.done; slice = slices.next()) pauses += 1;
  assert.ok(pauses >= 4, `${pauses}`);
  assert.deepEqual(slice.value, world.find());
});

test('an allocation is kept until the replacement that inherits its ephemeral disk has started', () => {
  const collected = (Migrate: boolean, ClientStatus: string): readonly string[] => {
    const world = new World();
    const EphemeralDisk = { Sticky: false, Migrate, SizeMB: 10 };
    const Job = world.job(mockJob({ TaskGroups: [mockTaskGroup({ EphemeralDisk })] }));
    world.allocs(mockAlloc({ ID: 'old', Job, ...stopped }));
    world.allocs(mockAlloc({ ID: 'new', Job, PreviousAllocation: 'old', ClientStatus }));
    return world.find().allocs;
  };
  assert.deepEqual(collected(true, 'pending'), []);
  assert.deepEqual(collected(true, 'running'), ['old']);
  assert.deepEqual(collected(false, 'pending'), ['old']);
});

test('replacements are kept while the instance that they replaced is stopping, since the next one waits through them', () => {
  const collected = (ClientStatus: string): readonly string[] => {
    const world = new World();
    const Job = world.job(mockJob());
    world.allocs(mockAlloc({ ID: 'a', Job, DesiredStatus: 'stop', ClientStatus }));
    world.allocs(mockAlloc({ ID: 'b', Job, PreviousAllocation: 'a', ...stopped }));
    world.allocs(mockAlloc({ ID: 'c', Job, PreviousAllocation: 'b', ...stopped }));
    return world.find().allocs.toSorted();
  };
  assert.deepEqual(collected('running'), []);
  assert.deepEqual(collected('complete'), ['a', 'b', 'c']);
});

test('an allocation is kept while a sticky volume claim names it', () => {
  const world = new World();
  const Volumes = { data: make(VolumeRequest, { Type: 'host', Source: 'data', Sticky: true }) };
  const Job = world.job(mockJob({ TaskGroups: [mockTaskGroup({ Volumes })] }));
  for (const ID of ['earlier', 'claimant'])
    world.allocs(mockAlloc({ ID, Job, DesiredStatus: 'stop', ClientStatus: 'lost' }));
  const claim = { ID: 'c', Namespace: Job.Namespace, JobID: Job.ID, AllocID: 'claimant', VolumeID: 'v' };
  world.state.write((tx) => tx.put('volumeClaims', make(TaskGroupHostVolumeClaim, claim)));
  assert.deepEqual(world.find().allocs, ['earlier']);
});

test('a stopped job is kept while it has a sticky volume claim', () => {
  const world = new World();
  const job = world.job(mockJob({ Stop: true }));
  world.evals(mockEvalOf(job, done));
  assert.equal(world.find().jobs.length, 1);
  const claim = { ID: 'c', Namespace: job.Namespace, JobID: job.ID, VolumeID: 'v' };
  world.state.write((tx) => tx.put('volumeClaims', make(TaskGroupHostVolumeClaim, claim)));
  assert.equal(world.find().jobs.length, 0);
});
