// SPDX-License-Identifier: MPL-2.0
// The cluster state that the scheduler reads.

import type {
  Allocation,
  Deployment,
  HostVolume,
  Job,
  Namespace,
  Node,
  NodePool,
  QuotaSpec,
  SchedulerConfiguration,
  TaskGroupHostVolumeClaim,
  VolumeDatabase,
} from '@serai/api';
import type {
  AllocUsage,
  CsiClaimRow,
  CsiVolumeRow,
  NodeUsage,
  QuotaUsage,
  ReportedChecks,
  VolumeLifecycle,
} from '#model';
import type { HeldPorts } from './port-use.ts';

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
  /** Also those of a purged job with the same ID, which the scheduler must stop or update. */
  allocsIncludingPurged(namespace: string, jobId: string): readonly Allocation[];
  job(namespace: string, id: string): Job | undefined;
  jobVersion(namespace: string, id: string, version: number): Job | undefined;
  latestDeployment(namespace: string, jobId: string): Deployment | undefined;
  /** Newest first. The scheduler cancels a purged job's deployment. */
  deploymentsIncludingPurged(namespace: string, jobId: string): readonly Deployment[];
  /** Without this method, no namespace has outbound rules. */
  namespace?(name: string): Namespace | undefined;
  nodePool(name: string): NodePool | undefined;
  /** A namespace's quota and its current usage. Without this method there are no quotas. */
  quotaOf?(namespace: string): QuotaState | undefined;
  /** Dynamic host volumes and sticky claims. Without these methods there are none. */
  hostVolume?(id: string): HostVolume | undefined;
  hostVolumesOf?(namespace: string): readonly HostVolume[];
  volumeClaims?(namespace: string, jobId: string): readonly TaskGroupHostVolumeClaim[];
  /** Where moves and restores have put a namespace's volumes of one name. Without it there were none. */
  volumeRecords?(namespace: string, name: string): readonly VolumeRecord[];
  /** CSI volumes and their claims. Without these methods there are none. */
  csiVolume?(namespace: string, id: string): CsiVolumeRow | undefined;
  csiClaims?(namespace: string, volumeId: string): readonly CsiClaimRow[];
  /** Whether any node runs a healthy controller of the plugin. */
  hasCsiController?(pluginId: string): boolean;
  /** Without this method, an allocation has no health checks. */
  reportedChecks?(alloc: Allocation): ReportedChecks;
  schedulerConfig(): SchedulerConfiguration;
  /** Whether all servers run this release. Without this method, they may not. */
  hasCurrentSchema?(): boolean;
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

/** What the scheduler needs to know of a volume that is backed up, or was moved or restored. */
export interface VolumeRecord extends VolumeLifecycle {
  readonly ID: string;
  readonly Kind: string;
  readonly NodeID: string;
  /** How often it was restored or moved. */
  readonly Generation: number;
  /** Of a replicated volume: see `BackupSourceRow`. */
  readonly HasData?: boolean;
  readonly LastUser?: Pick<Allocation, 'JobID' | 'TaskGroup' | 'CreateIndex'> | null;
  readonly NodeName?: string;
  readonly Database?: VolumeDatabase | null;
}
