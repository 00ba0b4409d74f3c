// SPDX-License-Identifier: MPL-2.0
// The jobs that users of the simulation register. All names begin with "job-".

import { type Job, make, ReschedulePolicy, Resources, type TaskGroup } from '@serai/api';
import type { Random } from '#base';
import { mockJob, mockTask, mockTaskGroup, mockUpdate } from '#testing';
import type { Workload } from './options.ts';

const second = 1_000_000_000;

const cpuSizes = [100, 250, 500, 1000];
const memorySizes = [64, 128, 256, 512, 1024];

/** The job meta keys that simulated clients read. */
export const metaKeys = {
  /** how long a batch task runs, in milliseconds */
  runMs: 'run_ms',
  /** If "1", the job's tasks fail soon after they start. */
  bad: 'bad',
  /** counts the registrations of a job */
  revision: 'revision',
} as const;

export interface JobPlan {
  readonly id: string;
  readonly kind: Workload;
  readonly revision: number;
  readonly bad: boolean;
}

export function isBatchLike(job: Pick<Job, 'Type'>): boolean {
  return job.Type === 'batch' || job.Type === 'sysbatch';
}

function pick<T>(random: Random, from: readonly T[]): T {
  return from[random.int(from.length)] as T;
}

function group(random: Random, name: string, overrides: Partial<TaskGroup>): TaskGroup {
  const memory = pick(random, memorySizes);
  const resources = make(Resources, {
    CPU: pick(random, cpuSizes),
    MemoryMB: memory,
    MemoryMaxMB: random.int(4) === 0 ? memory * 2 : 0,
  });
  const base = mockTaskGroup();
  return {
    ...base,
    Name: name,
    Count: 1 + random.int(6),
    EphemeralDisk: { Sticky: false, SizeMB: 300, Migrate: false },
    // One in three asks for dynamic ports.
    Networks: random.int(3) === 0 ? base.Networks : null,
    RestartPolicy: {
      Attempts: 0,
      Interval: 60 * second,
      Delay: second,
      Mode: 'fail',
      RenderTemplates: false,
    },
    ReschedulePolicy: make(ReschedulePolicy, {
      Delay: 5 * second,
      DelayFunction: 'constant',
      MaxDelay: 60 * second,
      Unlimited: true,
    }),
    Migrate: {
      MaxParallel: 1,
      HealthCheck: 'task_states',
      MinHealthyTime: second,
      HealthyDeadline: 60 * second,
    },
    Tasks: [mockTask({ Config: {}, Resources: resources, Meta: null })],
    ...overrides,
  };
}

function withDisconnect(random: Random, given: TaskGroup): TaskGroup {
  if (random.int(2) === 0) return { ...given, MaxClientDisconnect: (20 + random.int(100)) * second };
  return {
    ...given,
    Disconnect: {
      LostAfter: (20 + random.int(100)) * second,
      StopOnClientAfter: null,
      Replace: random.int(2) === 0,
      Reconcile: pick(random, ['', 'keep_original', 'keep_replacement', 'best_score', 'longest_running']),
    },
  };
}

function updateBlock(random: Random, kind: Workload): TaskGroup['Update'] {
  const canary = kind === 'canary' ? 1 + random.int(2) : 0;
  return mockUpdate({
    MaxParallel: 1 + random.int(3),
    HealthCheck: 'task_states',
    MinHealthyTime: (1 + random.int(3)) * second,
    HealthyDeadline: 40 * second,
    ProgressDeadline: 90 * second,
    Stagger: 5 * second,
    Canary: canary,
    AutoPromote: canary > 0 && random.int(2) === 0,
    AutoRevert: random.int(2) === 0,
  });
}

/** Builds the job for a plan. The revision determines what changed, so the same plan gives the same job. */
export function jobOf(plan: JobPlan, random: Random): Job {
  const { id, kind } = plan;
  const meta: Record<string, string> = {
    [metaKeys.revision]: String(plan.revision),
    [metaKeys.runMs]: String(2_000 + random.int(40_000)),
    ...(plan.bad ? { [metaKeys.bad]: '1' } : {}),
  };
  const base = { ID: id, Name: id, Constraints: null, Meta: meta, Priority: 20 + 10 * random.int(7) };
  switch (kind) {
    case 'batch':
      return mockJob({ ...base, Type: 'batch', TaskGroups: [batchGroup(random)] });
    case 'dispatch':
      return mockJob({
        ...base,
        Type: 'batch',
        ParameterizedJob: { Payload: 'optional', MetaRequired: null, MetaOptional: null },
        TaskGroups: [batchGroup(random)],
      });
    case 'periodic':
      return mockJob({
        ...base,
        Type: 'batch',
        Periodic: {
          Enabled: true,
          Spec: `*/${1 + random.int(3)} * * * *`,
          Specs: null,
          SpecType: 'cron',
          ProhibitOverlap: random.int(2) === 0,
          TimeZone: 'UTC',
        },
        TaskGroups: [batchGroup(random)],
      });
    case 'system':
    case 'sysbatch':
      return mockJob({ ...base, Type: kind, TaskGroups: [systemGroup(random, kind)] });
    default:
      return mockJob({ ...base, Type: 'service', TaskGroups: serviceGroups(random, kind) });
  }
}

function batchGroup(random: Random): TaskGroup {
  return group(random, 'work', { Networks: null, Migrate: null, Update: null });
}

function systemGroup(random: Random, kind: 'system' | 'sysbatch'): TaskGroup {
  const update = kind === 'system' && random.int(2) === 0 ? updateBlock(random, 'system') : null;
  return group(random, 'each', {
    Count: 1,
    Networks: null,
    Migrate: null,
    ReschedulePolicy: null,
    Update: update,
    Tasks: [mockTask({ Config: {}, Resources: make(Resources, { CPU: 50, MemoryMB: 32 }), Meta: null })],
  });
}

function serviceGroups(random: Random, kind: Workload): TaskGroup[] {
  const names = random.int(4) === 0 ? ['web', 'api'] : ['web'];
  const update = kind === 'service' && random.int(2) === 0 ? null : updateBlock(random, kind);
  return names.map((name) => {
    const made = group(random, name, { Update: update });
    return kind === 'disconnect' ? withDisconnect(random, made) : made;
  });
}
