// SPDX-License-Identifier: MPL-2.0
// The settings that every part of a server may read. They are plain values, without the types of any feature.

import type { SchedulerConfiguration } from '@serai/api';
import type { Secret } from '#base';

/** How long terminal objects are kept. Milliseconds. */
export interface GcOptions {
  /** pause between two collections */
  readonly intervalMs: number;
  readonly jobThresholdMs: number;
  readonly evalThresholdMs: number;
  readonly batchEvalThresholdMs: number;
  readonly deploymentThresholdMs: number;
  readonly nodeThresholdMs: number;
  /** between two looks for CSI volumes that nodes should have given back */
  readonly csiClaimIntervalMs: number;
  /** … after their allocation has ended so long ago */
  readonly csiClaimThresholdMs: number;
}

export interface AclOptions {
  /** without it everybody who reaches a port may do everything */
  readonly enabled: boolean;
  /** how long a token that expires may live, and must at least. Milliseconds. */
  readonly minTokenTtlMs: number;
  readonly maxTokenTtlMs: number;
  /** management tokens may read the secrets of tokens again that are made meanwhile */
  readonly readableSecrets?: boolean;
  /** expired tokens are kept for so long, so that their last calls can be traced. Milliseconds. */
  readonly tokenGcThresholdMs: number;
  /** file by which an operator allows another bootstrap; undefined: there is no place for one */
  readonly resetFile?: string | undefined;
  /** decides about policies, roles and global tokens; '' or left out: this one */
  readonly authoritativeRegion?: string;
  /** management token of that region, by which this one reads them; null: it does not */
  readonly replicationToken?: Secret | null;
}

/** Off, with the limits of a configuration that names none. */
export const noAcls: AclOptions = {
  enabled: false,
  minTokenTtlMs: 60_000,
  maxTokenTtlMs: 720 * 3_600_000,
  tokenGcThresholdMs: 3_600_000,
};

export interface CoreOptions {
  readonly region: string;
  readonly datacenter: string;
  /** name of the agent; members are called `<name>.<region>` */
  readonly name: string;
  /** stable over restarts */
  readonly serverId: string;
  /** `ip:port` that clients and other servers are told; empty port 0: as bound */
  readonly rpcAdvertise: { readonly host: string; readonly port: number };
  /** address and port that members show for gossip */
  readonly serfAdvertise: { readonly host: string; readonly port: number };
  /** versions that members and nodes show */
  readonly version: { readonly serai: string; readonly nomad: string };
  /** workers that process evaluations at the same time */
  readonly numSchedulers: number;
  readonly enabledSchedulers: readonly string[];
  readonly jobMaxPriority: number;
  readonly jobDefaultPriority: number;
  /** larger job specifications are refused, in bytes */
  readonly jobMaxSourceBytes: number;
  readonly jobTrackedVersions: number;
  /** allocations that all groups of a job may ask for together; 0: no limit */
  readonly jobMaxCount: number;
  /** of a region that has none yet; undefined: Nomad's default */
  readonly defaultSchedulerConfig?: SchedulerConfiguration | undefined;
  readonly gc: GcOptions;
  readonly acl: AclOptions;
  /** age at which the leader replaces the gossip key; 0 or left out: never */
  readonly gossipKeyRotationMs?: number;
  /** nodes, servers and services of jobs are in the catalog, too; left out: only what is registered there */
  readonly catalog?: boolean;
}
