// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, type Job, make, type NetworkResource, Resources } from '@serai/api';
import {
  mockAlloc,
  mockJob,
  mockNode,
  mockNodeResources,
  mockTask,
  mockTaskGroup,
  SchedulerHarness,
} from '#testing';
import { groupAsk } from '../place/ask.ts';
import { GroupFit } from '../place/fit.ts';
import { Proposal } from '../place/proposal.ts';
import { EvictionTally } from './eviction-tally.ts';
import { Preemptor } from './preemptor.ts';

interface Asked {
  readonly cpu?: number;
  readonly cores?: number;
  readonly fixed?: number;
  readonly dynamic?: number;
  readonly migrate?: number;
}

const port = (Label: string, Value: number) => ({ Label, Value, To: 0, HostNetwork: 'default' });

function networks({ fixed, dynamic = 0 }: Asked): NetworkResource[] | null {
  if (fixed === undefined && dynamic === 0) return null;
  return [
    {
      Mode: 'host',
      Device: '',
      CIDR: '',
      IP: '',
      MBits: 0,
      DNS: null,
      ReservedPorts: fixed === undefined ? null : [port('fixed', fixed)],
      DynamicPorts: Array.from({ length: dynamic }, (_, i) => port(`p${i}`, 0)),
    },
  ];
}

const jobOf = (ID: string, Priority: number, asked: Asked = {}): Job =>
  mockJob({
    ID,
    Priority,
    TaskGroups: [
      mockTaskGroup({
        Networks: networks(asked),
        Migrate: asked.migrate
          ? { MaxParallel: asked.migrate, HealthCheck: 'checks', MinHealthyTime: 0, HealthyDeadline: 0 }
          : null,
        Tasks: [
          mockTask({
            Resources: make(Resources, { CPU: asked.cpu ?? 0, Cores: asked.cores ?? 0, MemoryMB: 1 }),
          }),
        ],
      }),
    ],
  });

interface Running extends Partial<Allocation> {
  readonly id: string;
  readonly on: string;
  readonly priority: number;
  readonly cpu: number;
  readonly job?: string;
  readonly migrate?: number;
  readonly ports?: readonly number[];
  readonly cores?: readonly number[];
}

function running(from: Running): Allocation {
  const { id, on, priority, cpu, job = id, migrate, ports = [], cores, ...rest } = from;
  const Job = jobOf(job, priority, { cpu, ...(migrate ? { migrate } : {}) });
  const alloc = mockAlloc({ ID: id, NodeID: on, Job, ClientStatus: 'running', ...rest });
  const resources = alloc.AllocatedResources;
  assert.ok(resources);
  const Ports = ports.map((Value) => ({ Label: `l${Value}`, Value, To: 0, HostIP: '192.168.0.100' }));
  const task = resources.Tasks?.['web'];
  assert.ok(task);
  return {
    ...alloc,
    AllocatedResources: {
      ...resources,
      Tasks: { web: { ...task, Cpu: { CpuShares: cpu, ReservedCores: cores ?? null } } },
      Shared: { ...resources.Shared, DiskMB: 0, Ports: Ports.length > 0 ? Ports : null },
    },
  };
}

/** Sets up nodes n1, n2 and so on, each with 1000 MHz, four cores and ten dynamic ports. */
function setting(job: Job, allocs: readonly Running[], nodes = 2) {
  const harness = new SchedulerHarness();
  for (let i = 1; i <= nodes; i++) {
    harness.putNodes(
      mockNode({
        ID: `n${i}`,
        NodeResources: mockNodeResources({
          Cpu: { CpuShares: 1000, TotalCpuCores: 4, ReservableCpuCores: [0, 1, 2, 3] },
          MinDynamicPort: 20_000,
          MaxDynamicPort: 20_009,
        }),
      }),
    );
  }
  harness.putAllocs(...allocs.map(running));
  harness.fleet.sync(harness);
  const proposal = new Proposal(harness.fleet);
  const [group] = job.TaskGroups ?? [];
  assert.ok(group);
  const fit = new GroupFit(groupAsk(job, group, { memoryOversubscription: false }), proposal);
  const tally = new EvictionTally();
  const preemptor = new Preemptor({ job, fit, proposal, algorithm: 'binpack', tally });
  const rows = Array.from({ length: nodes }, (_, i) => harness.fleet.rowOf(`n${i + 1}`) ?? -1);
  const evicted = (): string =>
    preemptor
      .best(rows)
      ?.evict.map((alloc) => alloc.ID)
      .join(' ') ?? 'none';
  return { preemptor, proposal, tally, rows, evicted, harness };
}

test('only jobs with a priority at least 10 lower are preempted', () => {
  const job = jobOf('high', 50, { cpu: 500 });
  const at = (priority: number): string =>
    setting(job, [{ id: 'a', on: 'n1', priority, cpu: 1000 }], 1).evicted();
  assert.deepEqual([at(1), at(40), at(41), at(50), at(90)], ['a', 'a', 'none', 'none', 'none']);
});

test('allocations of the same job and terminal or stopping allocations are not candidates', () => {
  const job = jobOf('high', 90, { cpu: 500 });
  const base = { on: 'n1', priority: 10, cpu: 1000 };
  assert.equal(setting(job, [{ ...base, id: 'a', job: 'high' }], 1).evicted(), 'none');
  assert.equal(setting(job, [{ ...base, id: 'a', DesiredStatus: 'stop' }], 1).evicted(), 'none');
  assert.equal(
    setting(job, [{ ...base, id: 'a', job: 'high', Namespace: 'other' }], 1).evicted(),
    'a',
    'a job of that name in another namespace is another job',
  );
});

test('a confined system job preempts only within its namespace', () => {
  const system = { ...jobOf('high', 90, { cpu: 500 }), Type: 'system' };
  const confined = { ...system, ConfinedAs: 0x7000_0000 };
  const evictedIn = (Namespace: string, job: Job): string =>
    setting(job, [{ id: 'a', on: 'n1', priority: 10, cpu: 1000, Namespace }], 1).evicted();
  assert.equal(evictedIn('other', confined), 'none');
  assert.equal(evictedIn('default', confined), 'a');
  assert.equal(evictedIn('other', system), 'a');
  assert.equal(evictedIn('other', { ...confined, Type: 'service' }), 'a', 'an operator has turned this on');
});

test('nothing is evicted if a stopping allocation will free enough resources', () => {
  const job = jobOf('high', 90, { cpu: 500 });
  const ending = { id: 'ending', on: 'n1', priority: 10, DesiredStatus: 'stop' };
  const other = { id: 'other', on: 'n1', priority: 10, cpu: 500 };
  assert.equal(setting(job, [{ ...ending, cpu: 500 }, other], 1).evicted(), 'none');
  assert.equal(
    setting(
      job,
      [
        { ...ending, cpu: 100 },
        { ...other, cpu: 900 },
      ],
      1,
    ).evicted(),
    'other',
  );
});

test('nodes are ranked by lowest evicted priority, then fewest evictions, then highest utilization', () => {
  const job = jobOf('high', 90, { cpu: 400 });
  assert.equal(
    setting(job, [
      { id: 'a', on: 'n1', priority: 30, cpu: 1000 },
      { id: 'b', on: 'n2', priority: 20, cpu: 500 },
      { id: 'c', on: 'n2', priority: 20, cpu: 500 },
    ]).evicted(),
    'b',
  );
  assert.equal(
    setting(job, [
      { id: 'a', on: 'n1', priority: 20, cpu: 300 },
      { id: 'b', on: 'n1', priority: 20, cpu: 300 },
      { id: 'x', on: 'n1', priority: 90, cpu: 400 },
      { id: 'c', on: 'n2', priority: 20, cpu: 1000 },
    ]).evicted(),
    'c',
  );
  assert.equal(
    setting(job, [
      { id: 'a', on: 'n1', priority: 20, cpu: 1000 },
      { id: 'b', on: 'n2', priority: 20, cpu: 500 },
      { id: 'x', on: 'n2', priority: 90, cpu: 500 },
    ]).evicted(),
    'b',
    'the other node would be emptier',
  );
});

test('a node is skipped when the accept callback rejects it', () => {
  const { preemptor, rows } = setting(jobOf('high', 90, { cpu: 400 }), [
    { id: 'a', on: 'n1', priority: 10, cpu: 1000 },
    { id: 'b', on: 'n2', priority: 20, cpu: 1000 },
  ]);
  const accept = (node: { readonly ID: string }): string | undefined => (node.ID === 'n1' ? 'no' : undefined);
  assert.deepEqual(
    preemptor.best(rows, accept)?.evict.map((alloc) => alloc.ID),
    ['b'],
  );
});

test("the allocation that holds a static port is evicted, but a node's reserved port cannot be freed", () => {
  const allocs: Running[] = [
    { id: 'holder', on: 'n1', priority: 10, cpu: 10, ports: [80] },
    { id: 'other', on: 'n1', priority: 10, cpu: 10, ports: [81] },
  ];
  assert.equal(setting(jobOf('high', 90, { fixed: 80 }), allocs, 1).evicted(), 'holder');
  assert.equal(setting(jobOf('high', 90, { fixed: 22 }), allocs, 1).evicted(), 'none');
  const [holder, other] = allocs;
  assert.ok(holder && other);
  const held = [{ ...holder, priority: 85 }, other];
  assert.equal(setting(jobOf('high', 90, { fixed: 80 }), held, 1).evicted(), 'none');
});

test('only enough allocations are evicted to free dynamic ports, and static ports in the range count once', () => {
  const many = (id: string, from: number, count: number): Running => ({
    id,
    on: 'n1',
    priority: 10,
    cpu: 1,
    ports: Array.from({ length: count }, (_, i) => 20_000 + from + i),
  });
  const allocs = [many('five', 0, 5), many('three', 5, 3), many('two', 8, 2)];
  assert.equal(setting(jobOf('high', 90, { dynamic: 2 }), allocs, 1).evicted(), 'two');
  assert.equal(setting(jobOf('high', 90, { dynamic: 3 }), allocs, 1).evicted(), 'three');
  assert.equal(setting(jobOf('high', 90, { dynamic: 11 }), allocs, 1).evicted(), 'none');
  // Evicting "two" frees port 20008 and one more port, which is not enough for two dynamic ports.
  assert.equal(setting(jobOf('high', 90, { fixed: 20_008, dynamic: 1 }), allocs, 1).evicted(), 'two');
  assert.equal(setting(jobOf('high', 90, { fixed: 20_008, dynamic: 2 }), allocs, 1).evicted(), 'two three');
});

test('allocations are evicted to free reserved cores', () => {
  const allocs: Running[] = [
    { id: 'one', on: 'n1', priority: 10, cpu: 250, cores: [0] },
    { id: 'three', on: 'n1', priority: 10, cpu: 750, cores: [1, 2, 3] },
  ];
  assert.equal(setting(jobOf('high', 90, { cores: 1 }), allocs, 1).evicted(), 'one');
  assert.equal(setting(jobOf('high', 90, { cores: 2 }), allocs, 1).evicted(), 'three');
  assert.equal(setting(jobOf('high', 90, { cores: 5 }), allocs, 1).evicted(), 'none');
});

test('a group over its migrate limit is spared if other candidates suffice', () => {
  const allocs: Running[] = [
    { id: 'a', on: 'n1', priority: 10, cpu: 400, job: 'limited', migrate: 1 },
    { id: 'b', on: 'n1', priority: 10, cpu: 600, job: 'other' },
  ];
  const { evicted, tally } = setting(jobOf('high', 90, { cpu: 400 }), allocs, 1);
  assert.equal(evicted(), 'a');
  tally.add([running({ id: 'z', on: 'n2', priority: 10, cpu: 1, job: 'limited', migrate: 1 })]);
  assert.equal(evicted(), 'b', 'what was chosen before is looked at again');
});

test('later changes to the plan are taken into account', () => {
  const { evicted, proposal, harness } = setting(
    jobOf('high', 90, { cpu: 400 }),
    [
      { id: 'a', on: 'n1', priority: 10, cpu: 400 },
      { id: 'b', on: 'n1', priority: 20, cpu: 600 },
    ],
    1,
  );
  assert.equal(evicted(), 'a');
  const a = harness.alloc('a');
  assert.ok(a);
  proposal.stop(a);
  proposal.place(harness.fleet.rowOf('n1') ?? -1, running({ id: 'new', on: 'n1', priority: 90, cpu: 400 }));
  assert.equal(evicted(), 'b');
});

test('the score decreases with the priority and number of evicted allocations', () => {
  const score = (allocs: readonly Running[]): number => {
    const { preemptor, rows } = setting(jobOf('high', 100, { cpu: 1000 }), allocs, 1);
    return preemptor.best(rows)?.score ?? Number.NaN;
  };
  const low = score([{ id: 'a', on: 'n1', priority: 10, cpu: 1000 }]);
  const high = score([{ id: 'a', on: 'n1', priority: 90, cpu: 1000 }]);
  const many = score(
    Array.from({ length: 10 }, (_, i) => ({ id: `a${i}`, on: 'n1', priority: 90, cpu: 100 })),
  );
  assert.ok(low < 1 && low > high && high > many && many > 0.9);
});
