// SPDX-License-Identifier: MPL-2.0
// Simulated users, who register, change and stop jobs, drain nodes, promote deployments and change the configuration.
// If no response arrives, it is unknown whether the write happened.

import {
  Alloc_Stop,
  type Deployment,
  Deployment_Fail,
  Deployment_Pause,
  Deployment_Promote,
  Job_Deregister,
  Job_Dispatch,
  Job_Evaluate,
  Job_Register,
  Job_Revert,
  Job_Scale,
  make,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  Operator_SchedulerSetConfiguration,
  Periodic_Force,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  SchedulerConfiguration,
  System_GarbageCollect,
} from '@serai/api';
import { AppError, type Random, seededRandom } from '#base';
import type { RpcCaller } from '#rpc';
import { isCanarying } from '#scheduler';
import { awaitsPromotion, type StateSnapshot } from '#state';
import { type JobPlan, jobOf, metaKeys } from './jobs.ts';
import type { SimOptions, Workload } from './options.ts';
import { short, type Trace } from './trace.ts';

const callTimeoutMs = 60_000;
const second = 1_000_000_000;

/** What is known about a job from the responses. */
export interface JobRecord {
  readonly plan: JobPlan;
  /** JobModifyIndex of the newest registration that was acknowledged */
  acknowledged: number;
  /** newest revision that was sent */
  sent: number;
  /** Whether the last request that starts or stops the job was a stop. Undefined if the outcome is unknown. */
  stopped: boolean | undefined;
  /** How many such requests have begun, and how many have ended. */
  readonly requests: { begun: number; ended: number };
}

/** Notes whether a request leaves a job stopped. That is unknown if it overlaps another, since either may apply last. */
async function noteOutcome<T>(
  record: JobRecord,
  stops: boolean | undefined,
  request: Promise<T | undefined>,
): Promise<T | undefined> {
  const { requests } = record;
  const wasAlone = requests.begun === requests.ended;
  const own = ++requests.begun;
  record.stopped = undefined;
  const answer = await request;
  requests.ended += 1;
  if (answer && wasAlone && requests.begun === own) record.stopped = stops;
  return answer;
}

export interface OperatorDependencies {
  readonly rpc: RpcCaller;
  readonly random: Random;
  readonly trace: Trace;
  /** Returns the latest state, for choosing an action, or undefined if no server is running. */
  readonly state: () => StateSnapshot | undefined;
  /** Reports a response that no user should get. */
  readonly violation: (rule: string, detail: string) => void;
}

type Deed = readonly [weight: number, workload: Workload | undefined, run: (user: Operator) => Promise<void>];

const deeds: readonly Deed[] = [
  [6, undefined, (user) => user.register()],
  [5, undefined, (user) => user.change()],
  [3, undefined, (user) => user.scale()],
  [2, undefined, (user) => user.stop()],
  [1, undefined, (user) => user.evaluate()],
  [1, undefined, (user) => user.revert()],
  [3, undefined, (user) => user.stopAlloc()],
  [3, 'dispatch', (user) => user.dispatch()],
  [2, 'periodic', (user) => user.force()],
  [3, undefined, (user) => user.deployment()],
  [3, 'drain', (user) => user.drain()],
  [2, 'drain', (user) => user.eligibility()],
  [2, 'preemption', (user) => user.configure()],
  [1, 'gc', (user) => user.collect()],
];

const kinds: readonly Workload[] = [
  'service',
  'batch',
  'system',
  'sysbatch',
  'periodic',
  'dispatch',
  'canary',
  'disconnect',
];

export class Operator {
  readonly jobs = new Map<string, JobRecord>();
  /** The number of calls that are waiting for a response. */
  open = 0;
  readonly #options: SimOptions;
  readonly #deps: OperatorDependencies;

  constructor(options: SimOptions, dependencies: OperatorDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  /** Performs one random action. */
  async act(): Promise<void> {
    const possible = deeds.filter(([, workload]) => !workload || this.#options.workloads.has(workload));
    let at = this.#deps.random.int(possible.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, , run] of possible) {
      at -= weight;
      if (at < 0) return run(this);
    }
  }

  async register(): Promise<void> {
    if (this.jobs.size >= this.#options.jobs) return this.change();
    const possible = kinds.filter((kind) => this.#options.workloads.has(kind));
    const kind = this.#pick(possible) ?? 'service';
    const plan: JobPlan = { id: `job-${kind}-${this.jobs.size}`, kind, revision: 0, bad: false };
    const record: JobRecord = {
      plan,
      acknowledged: 0,
      sent: 0,
      stopped: undefined,
      requests: { begun: 0, ended: 0 },
    };
    this.jobs.set(plan.id, record);
    await this.submit(record, false);
  }

  /** Registers a new version of a job. A stopped job runs again. */
  async change(): Promise<void> {
    const record = this.#pick([...this.jobs.values()]);
    if (!record) return;
    // Only deployments detect a bad version. A batch job that always fails is retried forever.
    const canBeBad = isService(record.plan.kind) && this.#options.workloads.has('bad');
    await this.submit(record, canBeBad && this.#deps.random.int(4) === 0);
  }

  async submit(record: JobRecord, bad: boolean): Promise<void> {
    record.sent += 1;
    const revision = record.sent;
    const random = seededRandom(`${this.#options.seed}/${record.plan.id}/${revision}`);
    const Job = jobOf({ ...record.plan, revision, bad }, random);
    const text = `register ${Job.ID} revision ${revision}${bad ? ' bad' : ''}`;
    const answer = await noteOutcome(record, false, this.#call(Job_Register, { Job }, text));
    if (answer) record.acknowledged = Math.max(record.acknowledged, answer.JobModifyIndex);
  }

  async scale(): Promise<void> {
    const record = this.#pick([...this.jobs.values()].filter(({ plan }) => isService(plan.kind)));
    const group = record && this.#stored(record)?.TaskGroups?.[0];
    if (!record || !group) return;
    const Count = this.#deps.random.int(9);
    const Target = { Namespace: 'default', Job: record.plan.id, Group: group.Name };
    await this.#call(
      Job_Scale,
      { JobID: record.plan.id, Target, Count },
      `scale ${record.plan.id} to ${Count}`,
    );
  }

  async stop(): Promise<void> {
    const record = this.#pick([...this.jobs.values()]);
    if (!record) return;
    const Purge = this.#deps.random.int(3) === 0;
    const text = `${Purge ? 'purge' : 'stop'} ${record.plan.id}`;
    await noteOutcome(record, true, this.#call(Job_Deregister, { JobID: record.plan.id, Purge }, text));
  }

  async evaluate(): Promise<void> {
    const record = this.#pick([...this.jobs.values()].filter(({ plan }) => isService(plan.kind)));
    if (!record) return;
    const EvalOptions = { ForceReschedule: this.#deps.random.int(2) === 0 };
    await this.#call(Job_Evaluate, { JobID: record.plan.id, EvalOptions }, `evaluate ${record.plan.id}`);
  }

  async revert(): Promise<void> {
    const record = this.#pick([...this.jobs.values()]);
    const stored = record && this.#stored(record);
    if (!record || !stored || stored.Version === 0) return;
    const JobVersion = this.#deps.random.int(stored.Version);
    const text = `revert ${record.plan.id} to v${JobVersion}`;
    // The earlier version may be a stopped one.
    await noteOutcome(record, undefined, this.#call(Job_Revert, { JobID: record.plan.id, JobVersion }, text));
  }

  async stopAlloc(): Promise<void> {
    const state = this.#deps.state();
    const alloc = state && this.#pick([...state.list('allocs')].filter((a) => a.DesiredStatus === 'run'));
    if (!alloc) return;
    await this.#call(Alloc_Stop, { AllocID: alloc.ID }, `stop alloc ${short(alloc.ID)} ${alloc.Name}`);
  }

  async dispatch(): Promise<void> {
    const record = this.#pick([...this.jobs.values()].filter(({ plan }) => plan.kind === 'dispatch'));
    if (!record) return;
    await this.#call(Job_Dispatch, { JobID: record.plan.id }, `dispatch ${record.plan.id}`);
  }

  async force(): Promise<void> {
    const record = this.#pick([...this.jobs.values()].filter(({ plan }) => plan.kind === 'periodic'));
    if (!record) return;
    await this.#call(Periodic_Force, { JobID: record.plan.id }, `force ${record.plan.id}`);
  }

  async deployment(): Promise<void> {
    const state = this.#deps.state();
    const open = state && [...state.list('deployments')].filter((d) => isOpen(d.Status));
    const deployment = open && this.#pick(open);
    if (!deployment) return;
    const { ID: DeploymentID, JobID } = deployment;
    const of = `deployment ${short(DeploymentID)} ${JobID}`;
    switch (this.#deps.random.int(4)) {
      case 0:
        await this.#call(Deployment_Fail, { DeploymentID }, `fail ${of}`);
        return;
      case 1:
        await this.#call(
          Deployment_Pause,
          { DeploymentID, Pause: deployment.Status !== 'paused' },
          `pause ${of}`,
        );
        return;
      default:
        await this.#call(Deployment_Promote, { DeploymentID, All: true }, `promote ${of}`);
    }
  }

  async drain(): Promise<void> {
    const state = this.#deps.state();
    const node = state && this.#pick([...state.nodes()]);
    if (!node) return;
    const stops = node.DrainStrategy !== null || this.#deps.random.int(3) === 0;
    const DrainStrategy = {
      Deadline: (10 + this.#deps.random.int(60)) * second,
      IgnoreSystemJobs: this.#deps.random.int(2) === 0,
      ForceDeadline: '0001-01-01T00:00:00Z',
      StartedAt: '0001-01-01T00:00:00Z',
    };
    await this.#call(
      Node_UpdateDrain,
      { NodeID: node.ID, DrainStrategy: stops ? null : DrainStrategy, MarkEligible: stops },
      `${stops ? 'end drain of' : 'drain'} ${node.Name} ${short(node.ID)}`,
    );
  }

  async eligibility(): Promise<void> {
    const state = this.#deps.state();
    const node = state && this.#pick([...state.nodes()].filter((n) => !n.DrainStrategy));
    if (node) await this.setEligible(node, node.SchedulingEligibility !== 'eligible');
  }

  async setEligible(node: { ID: string; Name: string }, eligible: boolean): Promise<void> {
    const Eligibility = eligible ? 'eligible' : 'ineligible';
    await this.#call(Node_UpdateEligibility, { NodeID: node.ID, Eligibility }, `${node.Name} ${Eligibility}`);
  }

  async configure(): Promise<void> {
    const { random } = this.#deps;
    const on = (): boolean => random.int(2) === 0;
    const Config = make(SchedulerConfiguration, {
      SchedulerAlgorithm: on() ? 'spread' : 'binpack',
      MemoryOversubscriptionEnabled: on(),
      PreemptionConfig: {
        SystemSchedulerEnabled: on(),
        SysBatchSchedulerEnabled: on(),
        BatchSchedulerEnabled: on(),
        ServiceSchedulerEnabled: on(),
      },
    });
    await this.#call(Operator_SchedulerSetConfiguration, { Config }, 'scheduler configuration');
  }

  async collect(): Promise<void> {
    await this.#call(System_GarbageCollect, {}, 'system gc');
  }

  /** Resolves everything that is waiting for a user after the faults. Returns true if there was something to do. */
  async tidy(): Promise<boolean> {
    const state = this.#deps.state();
    if (!state) return true;
    let busy = false;
    for (const deployment of [...state.list('deployments')].filter((d) => isOpen(d.Status))) {
      const { ID: DeploymentID, JobID } = deployment;
      const of = `deployment ${short(DeploymentID)} ${JobID}`;
      if (deployment.Status === 'paused') {
        busy = true;
        await this.#call(Deployment_Pause, { DeploymentID, Pause: false }, `resume ${of}`);
      } else if (mayPromote(state, deployment)) {
        busy = true;
        await this.#call(Deployment_Promote, { DeploymentID, All: true }, `promote ${of}`);
      }
    }
    for (const record of this.jobs.values()) {
      const job = this.#stored(record);
      const unknown = record.stopped === undefined;
      const isBad = job !== undefined && !job.Stop && job.Meta?.[metaKeys.bad] === '1';
      const failed = job !== undefined && !job.Stop && newestFailed(state, job.ID, job.Version);
      if (!unknown && !isBad && !failed) continue;
      busy = true;
      await this.submit(record, false);
    }
    return busy;
  }

  #stored(record: JobRecord) {
    return this.#deps.state()?.job('default', record.plan.id);
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[this.#deps.random.int(from.length)];
  }

  async #call<M extends RpcMethod>(
    method: M,
    args: Partial<RequestOf<M>>,
    text: string,
  ): Promise<ReplyOf<M> | undefined> {
    const { rpc, trace, violation } = this.#deps;
    const request = make(method.request, { Region: 'global', Namespace: 'default', ...args });
    trace.add(`user: ${text}`);
    this.open += 1;
    try {
      const reply = await rpc.call(method, request as RequestOf<M>, { timeoutMs: callTimeoutMs });
      trace.add(`user: ${text}: done`);
      return reply;
    } catch (error) {
      const { code, message } = AppError.from(error);
      trace.add(`user: ${text}: ${code} ${message.replaceAll(/\s+/g, ' ')}`);
      // Every request that the simulation can generate is valid in itself.
      if (code === 'internal' && /cannot read|undefined|not a function/i.test(message))
        violation('bug', message);
      if (method === (Job_Register as RpcMethod) && !isTemporary(message))
        violation('refused', `${text}: ${message}`);
      return undefined;
    } finally {
      this.open -= 1;
    }
  }
}

function isTemporary(message: string): boolean {
  return /rpc error: (EOF|dial|connection|i\/o)|no answer within|refused, since state log|not accept writes|stopping|writes are disabled|state engine|too many writes/.test(
    message,
  );
}

function isService(kind: Workload): boolean {
  return kind === 'service' || kind === 'canary' || kind === 'disconnect';
}

export function isOpen(status: string): boolean {
  return !['successful', 'failed', 'cancelled'].includes(status);
}

function mayPromote(state: StateSnapshot, { TaskGroups }: Deployment): boolean {
  const canarying = Object.values(TaskGroups ?? {}).filter(isCanarying);
  return canarying.length > 0 && canarying.every((group) => awaitsPromotion(state, group));
}

/**
 * Returns whether the deployment of the newest version failed. The job then stays incomplete until another version is
 * registered.
 */
function newestFailed(state: StateSnapshot, jobId: string, version: number): boolean {
  const newest = state
    .deploymentsIncludingPurged('default', jobId)
    .toSorted((a, b) => b.CreateIndex - a.CreateIndex)
    .at(0);
  return newest !== undefined && newest.JobVersion === version && newest.Status === 'failed';
}
