// SPDX-License-Identifier: MPL-2.0
// The scheduler's interface: the state that it reads and the results that it returns.

import type {
  Allocation,
  Deployment,
  Evaluation,
  HostVolume,
  Job,
  Node,
  NodePool,
  PlanAnnotations,
  QuotaSpec,
  SchedulerConfiguration,
  TaskGroupHostVolumeClaim,
} from '@serai/api';
import type { Random } from '#base';
import type { AllocUsage, CsiClaimRow, CsiVolumeRow, NodeUsage, Plan, PlanResult, QuotaUsage } from '#model';
import type { Fleet } from './fleet/fleet.ts';
import type { HeldPorts } from './fleet/port-use.ts';

/**
 * The scheduler's read-only snapshot of the cluster state at one index. Rows are immutable: an unchanged row is the
 * same object, unless it is an allocation.
 */
export interface StateView extends HeldPorts {
  readonly index: number;
  nodes(): Iterable<Node>;
  node(id: string): Node | undefined;
  /** all of the node, also terminal ones */
  allocsByNode(nodeId: string): readonly Allocation[];
  alloc?(id: string): Allocation | undefined;
  /**
   * The total usage of a node's allocations. `version` stays the same object while none of them changes. Without this
   * method, the scheduler sums them itself. `each` lists them, which may be cheaper than `allocsByNode`.
   */
  nodeAllocs?(nodeId: string): {
    readonly use: NodeUsage;
    readonly version: object;
    readonly each?: () => readonly AllocUsage[];
  };
  allocsByJob(namespace: string, jobId: string): readonly Allocation[];
  job(namespace: string, id: string): Job | undefined;
  jobVersion(namespace: string, id: string, version: number): Job | undefined;
  latestDeployment(namespace: string, jobId: string): Deployment | undefined;
  nodePool(name: string): NodePool | undefined;
  /** A namespace's quota and its current usage. Without this method there are no quotas. */
  quotaOf?(namespace: string): QuotaState | undefined;
  /** Dynamic host volumes and sticky claims. Without these methods there are none. */
  hostVolume?(id: string): HostVolume | undefined;
  volumeClaims?(namespace: string, jobId: string): readonly TaskGroupHostVolumeClaim[];
  /** CSI volumes and their claims. Without these methods there are none. */
  csiVolume?(namespace: string, id: string): CsiVolumeRow | undefined;
  csiClaims?(namespace: string, volumeId: string): readonly CsiClaimRow[];
  /** Whether any node runs a healthy controller of the plugin. */
  hasCsiController?(pluginId: string): boolean;
  /** Whether a health check of the allocation is failing. Without this method none is. */
  hasFailingChecks?(allocId: string): boolean;
  schedulerConfig(): SchedulerConfiguration;
  /**
   * Ids of nodes that changed, or whose allocations changed, after this index; undefined when that is not known any
   * more. Optional: without it the fleet compares every node's rows, which costs some milliseconds per 10,000 nodes.
   */
  changedNodesSince?(index: number): Iterable<string> | undefined;
}

/**
 * A resource quota's limits and current usage, which the scheduler reads to keep a namespace's placements within the
 * quota.
 */
export interface QuotaState {
  readonly spec: QuotaSpec;
  readonly use: QuotaUsage;
}

/** The scheduler's injected dependencies: randomness, time and an optional node cache. */
export interface SchedulerDeps {
  readonly random: Random;
  /** Unix nanoseconds. A function so that allocation times can be measured; a test passes a constant. */
  readonly nowNs: () => number;
  /** Kept by the caller from evaluation to evaluation, so that only changed nodes are read again. */
  readonly fleet?: Fleet;
  /** The server's region, which selects a quota's limit. Defaults to the job's, which may be `global` or a former name. */
  readonly region?: string;
}

/**
 * What the scheduler receives after it submits a plan: the result of applying the plan, and the state snapshot to
 * continue from.
 */
export interface PlanResponse {
  readonly result: PlanResult;
  /** A newer snapshot when `result.refreshIndex` is not 0 (at least that index), else any snapshot. */
  readonly state: StateView;
}

/** The result of processing an evaluation. */
export interface EvalOutcome {
  /** The evaluation with its final status, FailedTGAllocs, QueuedAllocations, BlockedEval: to be stored. */
  readonly evaluation: Evaluation;
  /**
   * The evaluation was a blocked one and still can't be placed: store it as it is here and give it back to the
   * blocked evaluations (do not acknowledge it as done with a new status).
   */
  readonly reblocked: boolean;
  /** New evaluations to store: blocked ones (Status blocked) and the next step of a rolling system update. */
  readonly created: readonly Evaluation[];
  /** For `job plan`. */
  readonly annotations: PlanAnnotations | null;
  /** Every plan that was handed out, in order; the last one is the one that counted. */
  readonly plans: readonly Plan[];
}

/**
 * Marker that a long evaluation yields periodically, so that its runner can yield to the event loop. It needs no
 * response.
 */
export const yieldPoint = Symbol('yieldPoint');
/** The marker that a scheduler yields so that other work can run. */
export type YieldPoint = typeof yieldPoint;

/**
 * The scheduler's processing of one evaluation, as a generator: it yields each plan to be committed, resumes with the
 * result, and returns the evaluation's outcome. It is synchronous between yields.
 */
export type SchedulerRun = Generator<Plan | YieldPoint, EvalOutcome, PlanResponse | undefined>;
