// SPDX-License-Identifier: MPL-2.0
// Generates seeded sequences of what operators, tasks and nodes do to one job on the three nodes a, b and c.

import type { Input, JobSpec } from '@serai/api';
import { type Random, seededRandom } from '#base';

/** The settings in which generated jobs differ. */
export interface Spec {
  readonly type: 'service' | 'batch' | 'system' | 'sysbatch';
  readonly count: number;
  /** A change replaces the allocations. */
  readonly env?: number;
  /** A change updates them in place. */
  readonly killTimeout?: number;
  readonly behavior?: 'run' | 'unhealthy' | 'crash';
  /** `max_parallel`; 0 turns deployments off. */
  readonly parallel?: number;
  readonly canary?: number;
  readonly autoPromote?: boolean;
  readonly autoRevert?: boolean;
  /** Without a progress deadline, the first unhealthy allocation fails the deployment. */
  readonly failFast?: boolean;
  /** Reschedule attempts. */
  readonly attempts?: number;
  /** Whether the reschedule delay outlasts the sequence. */
  readonly longDelay?: boolean;
  readonly constraint?: 'none' | 'not a' | 'distinct hosts' | 'distinct racks' | 'one per rack';
}

/** The name of one of a sequence's nodes. */
export type NodeName = 'a' | 'b' | 'c';

/** One step of a sequence. `run` changes the job file and submits it. */
export type Step =
  | { readonly do: 'run'; readonly change: Partial<Spec> }
  | { readonly do: 'scale'; readonly count: number }
  | { readonly do: 'drain' | 'force drain' | 'node down'; readonly node: NodeName }
  | { readonly do: 'promote' | 'fail deployment' | 'revert' | 'stop' | 'purge' | 'start' | 'reschedule' }
  | { readonly do: 'restore nodes' | 'fail task' | 'finish task' | 'finish all' | 'stop alloc' };

/** A job, and the steps that follow its first submission. */
export interface Sequence {
  readonly name: string;
  readonly spec: Spec;
  readonly steps: readonly Step[];
}

const stepsPerSequence = 7;
const types = ['service', 'service', 'service', 'batch', 'system', 'sysbatch'] as const;

const pick = <const T>(random: Random, items: readonly T[]): T => items[random.int(items.length)] as T;
const isPerNode = ({ type }: Spec): boolean => type === 'system' || type === 'sysbatch';

function randomSpec(random: Random, type: Spec['type']): Spec {
  const count = 1 + random.int(3);
  const reschedule = { attempts: pick(random, [0, 1, 2]), longDelay: random.int(4) === 0 };
  const update = {
    parallel: pick(random, [0, 1, 1, 2, 3]),
    autoRevert: random.int(2) === 0,
    failFast: random.int(2) === 0,
  };
  if (type === 'sysbatch') return { type, count: 1 };
  if (type === 'batch') return { type, count, ...reschedule };
  const canary = update.parallel === 0 ? 0 : pick(random, [0, 0, 1, 2]);
  const canaries = { canary, autoPromote: canary > 0 && random.int(3) === 0 };
  // A system job's `canary` is a percentage of its nodes.
  if (type === 'system') return { type, count: 1, ...update, ...canaries, canary: canary * 30 };
  return { type, count, ...reschedule, ...update, ...canaries };
}

function randomChange(random: Random, spec: Spec, at: number): Partial<Spec> {
  const distinct = isPerNode(spec) ? 'not a' : pick(random, ['distinct hosts', 'distinct racks']);
  return pick<Partial<Spec>>(random, [
    { env: at, behavior: 'run' },
    { env: at, behavior: 'run' },
    { env: at, behavior: pick(random, ['unhealthy', 'crash']) },
    { killTimeout: at },
    { constraint: pick(random, ['none', 'not a', distinct]) },
    isPerNode(spec) ? {} : { count: 1 + random.int(4) },
    {},
  ]);
}

function randomStep(random: Random, spec: Spec, before: readonly Step[]): Step {
  const did = (...kinds: Step['do'][]): boolean => before.slice(-2).some((step) => kinds.includes(step.do));
  if (did('stop', 'purge') && !did('start') && random.int(2) === 0) return { do: 'start' };
  if (did('drain', 'force drain', 'node down') && random.int(4) === 0) return { do: 'restore nodes' };
  if (did('run') && spec.canary && random.int(3) === 0) return { do: 'promote' };
  const run = (): Step => ({ do: 'run', change: randomChange(random, spec, before.length + 1) });
  const node = pick(random, ['a', 'a', 'b']);
  const ofType: Step[] = spec.type.endsWith('batch')
    ? [{ do: 'finish task' }, { do: 'finish all' }]
    : [{ do: pick(random, ['promote', 'fail deployment']) }, run()];
  return pick<Step>(random, [
    ...[run(), run(), run(), ...ofType],
    { do: 'scale', count: random.int(isPerNode(spec) ? 2 : 5) },
    { do: 'revert' },
    { do: pick(random, ['stop', 'stop', 'purge']) },
    { do: pick(random, ['drain', 'force drain']), node },
    { do: 'node down', node },
    { do: 'fail task' },
    { do: pick(random, ['fail task', 'stop alloc', 'stop alloc', 'reschedule']) },
  ]);
}

/** Returns the sequence of a seed. */
export function generatedSequence(seed: number): Sequence {
  const random = seededRandom(`sequence/${seed}`);
  const spec = randomSpec(random, types[seed % types.length] ?? 'service');
  const steps: Step[] = [];
  while (steps.length < stepsPerSequence) steps.push(randomStep(random, spec, steps));
  return { name: `seed-${seed}`, spec, steps };
}

const second = 1e9;
const hour = 3_600 * second;

const constraints = {
  none: [],
  'not a': [{ LTarget: '${meta.name}', Operand: '!=', RTarget: 'a' }],
  'distinct hosts': [{ Operand: 'distinct_hosts', RTarget: 'true' }],
  'distinct racks': [{ LTarget: '${meta.rack}', Operand: 'distinct_property', RTarget: '2' }],
  'one per rack': [{ LTarget: '${meta.rack}', Operand: 'distinct_property', RTarget: '1' }],
};

/** Breaks ties between the nodes, which both products would break at random. */
const affinities = Object.entries({ a: 100, b: 23, c: -59 }).map(([RTarget, Weight]) => ({
  LTarget: '${meta.name}',
  Operand: '=',
  RTarget,
  Weight,
}));

/** Returns the job file of a spec. The job runs in the datacenter of its own name. */
export function jobOf(name: string, spec: Spec): Input<JobSpec> {
  const Update = {
    MaxParallel: spec.parallel,
    Canary: spec.canary,
    AutoPromote: spec.autoPromote,
    AutoRevert: spec.autoRevert,
    ProgressDeadline: spec.failFast ? 0 : 2 * hour,
  };
  const ReschedulePolicy = {
    Attempts: spec.attempts ?? 0,
    Unlimited: false,
    Interval: 24 * hour,
    DelayFunction: 'constant',
    Delay: spec.longDelay ? 2 * hour : 5 * second,
  };
  const task = {
    Name: 't',
    Driver: 'raw_exec',
    Config: { command: '/bin/true' },
    Env: { RELEASE: String(spec.env ?? 0), BEHAVIOR: spec.behavior ?? 'run' },
    KillTimeout: (5 + (spec.killTimeout ?? 0)) * second,
  };
  const group = {
    Name: 'g',
    Count: spec.count,
    Tasks: [task],
    Constraints: constraints[spec.constraint ?? 'none'],
    ...(!isPerNode(spec) && { ReschedulePolicy, Affinities: affinities }),
  };
  const job = { ID: name, Name: name, Type: spec.type, Datacenters: [name], TaskGroups: [group] };
  return spec.parallel === undefined ? job : { ...job, Update };
}
