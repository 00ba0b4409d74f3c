// SPDX-License-Identifier: MPL-2.0
// What the steps of a cluster migration and its rollback need from the two clusters.

import type { Clock } from '#base';
import type { TargetSettings } from './checks.ts';
import type { NomadInventory, NomadNode } from './inventory.ts';
import type { MigrationJournal } from './journal.ts';
import type { Json } from './nomad-api.ts';

/** The operations that a cluster migration needs from the old Nomad cluster. */
export interface MigrationSource {
  readonly facts: NomadInventory;
  /** Sets the scheduler configuration, which freezes or unfreezes the cluster. */
  schedule(config: Json): Promise<void>;
  bundle(): Promise<readonly Uint8Array[]>;
  servers(node: NomadNode): Promise<readonly string[]>;
  setServers(node: NomadNode, servers: readonly string[]): Promise<void>;
  /** Whether the old servers consider a client ready now. */
  isReady(node: NomadNode): Promise<boolean>;
  /**
   * Makes a client report an allocation to the old servers, if they keep it in the status `initializing` until it does.
   * Returns whether it had to.
   */
  requestAllocUpdate(node: NomadNode): Promise<boolean>;
  /** The time in milliseconds since a client's last successful heartbeat, by its own account. */
  heartbeatAgeMs(node: NomadNode): Promise<number>;
  /** Whether a client's agent has been replaced by Serai. */
  runsSerai(node: NomadNode): Promise<boolean>;
  /** Replaces an allocation that its client has stopped under the new servers. Rejects if it is still running there. */
  replaceAlloc(node: NomadNode, allocId: string): Promise<void>;
  /**
   * Replaces an allocation that the new servers, and so its client, have garbage collected. Returns false and does
   * nothing for a batch allocation, which may have finished.
   */
  replaceCollectedAlloc(allocId: string): Promise<boolean>;
  /** Returns the job version of each allocation, by ID. */
  jobVersions(): Promise<ReadonlyMap<string, number>>;
  /** Returns the batch jobs that have not ended and have no running allocation. */
  queuedJobs(): Promise<readonly QueuedJob[]>;
  /** Stops a job without purging it. */
  stopJob(job: JobName): Promise<void>;
}

/** Identifies a job in either cluster. */
export interface JobName {
  readonly namespace: string;
  readonly id: string;
}

/** A batch job that the old servers schedule as soon as they are unfrozen. */
export interface QueuedJob extends JobName {
  readonly isPeriodicLaunch: boolean;
}

/** The state of an allocation on the new servers. `finished` ran to completion; `stopped` failed, was lost or was told to stop. */
export type AllocOutcome = 'pending' | 'running' | 'finished' | 'stopped';

/** The operations that a cluster migration needs from the new Serai servers. */
export interface MigrationTarget {
  readonly facts: TargetSettings;
  import(
    lines: readonly Uint8Array[],
    options: { readonly trial: boolean },
  ): Promise<{
    readonly counts: Readonly<Record<string, number>>;
    readonly remarks: readonly string[];
    /** Describes the objects of the new servers that it overwrites. */
    readonly replaced: readonly string[];
  }>;
  save(path: string): Promise<void>;
  restore(path: string): Promise<void>;
  knows(node: NomadNode): Promise<boolean>;
  /** Resolves if the node's agent responds through these servers. */
  reach(node: NomadNode): Promise<void>;
  /** Returns every job, and whether it has run to its end. */
  jobs(): Promise<readonly (JobName & { readonly hasFinished: boolean })[]>;
  /** Returns the state of each allocation, by ID. */
  allocations(): Promise<ReadonlyMap<string, AllocOutcome>>;
  /** Returns the job version of each allocation, by ID. */
  jobVersions(): Promise<ReadonlyMap<string, number>>;
}

/** The two clusters, the journal and the progress output of a cluster migration. */
export interface ClusterMigrationDependencies {
  readonly old: MigrationSource;
  readonly own: MigrationTarget;
  readonly journal: MigrationJournal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** Whether a client's server list names one of the new servers. */
export async function usesNewServers(
  { old, own }: ClusterMigrationDependencies,
  node: NomadNode,
): Promise<boolean> {
  return (await old.servers(node)).some((address) => own.facts.rpc.includes(address));
}

/**
 * Whether the new servers hold an import of the old cluster. Nodes with allocations are the evidence if there are any,
 * since an idle client can also register with empty servers.
 */
export async function holdsImport({ old, own }: ClusterMigrationDependencies): Promise<boolean> {
  const { nodes, running } = old.facts;
  const busy = nodes.filter(({ id }) => running.has(id));
  for (const node of busy.length > 0 ? busy : nodes) if (await own.knows(node)) return true;
  return nodes.length === 0;
}

/** Formats addresses as the items of an HCL list. */
export const quoted = (addresses: readonly string[]): string =>
  addresses.map((each) => `"${each}"`).join(', ');
