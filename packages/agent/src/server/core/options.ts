// SPDX-License-Identifier: MPL-2.0
// The settings that every part of a server may read. They are plain values, without the types of any feature.

import type { SchedulerConfiguration } from '@serai/api';
import type { Secret } from '#base';
import type { ConsulIdentities } from '#model';

/** Garbage collection settings: how long terminal objects are kept, in milliseconds. */
export interface GcOptions {
  /** Interval between collections. */
  readonly intervalMs: number;
  readonly jobThresholdMs: number;
  readonly evalThresholdMs: number;
  readonly batchEvalThresholdMs: number;
  readonly deploymentThresholdMs: number;
  readonly nodeThresholdMs: number;
  /** Interval between checks for CSI claims that nodes should have released. */
  readonly csiClaimIntervalMs: number;
  /** How long after its allocation stopped a CSI claim is released. */
  readonly csiClaimThresholdMs: number;
}

/** A server's ACL settings. */
export interface AclOptions {
  /** If false, anyone who can reach a port has every permission. */
  readonly enabled: boolean;
  /** Bounds for the TTL of expiring tokens, in milliseconds. */
  readonly minTokenTtlMs: number;
  readonly maxTokenTtlMs: number;
  /** Stores new token secrets encrypted, so that management tokens can read them later. */
  readonly readableSecrets?: boolean;
  /** How long expired tokens are kept so that their last calls can be traced, in milliseconds. */
  readonly tokenGcThresholdMs: number;
  /** Path of the file with which an operator allows another ACL bootstrap. */
  readonly resetFile?: string | undefined;
  /** The region that owns policies, roles and global tokens. Defaults to this one. */
  readonly authoritativeRegion?: string;
  /** A management token of the authoritative region. Without it nothing is replicated. */
  readonly replicationToken?: Secret | null;
}

/** ACL settings with ACLs disabled and default limits. */
export const noAcls: AclOptions = {
  enabled: false,
  minTokenTtlMs: 60_000,
  maxTokenTtlMs: 720 * 3_600_000,
  tokenGcThresholdMs: 3_600_000,
};

/** The server settings that all of its subsystems may read, such as its region, name and advertised addresses. */
export interface CoreOptions {
  /** The ports that only agents connect to: RPC, gossip and etcd. Outbound rules keep tasks off them. */
  readonly agentPorts?: readonly number[];
  readonly region: string;
  readonly datacenter: string;
  /** The agent's name. Its member name is `<name>.<region>`. */
  readonly name: string;
  /** Stable across restarts. */
  readonly serverId: string;
  /** The advertised RPC address. Port 0 means the bound port. */
  readonly rpcAdvertise: { readonly host: string; readonly port: number };
  /** The advertised gossip address. */
  readonly serfAdvertise: { readonly host: string; readonly port: number };
  /** The advertised port of this agent's HTTP API. */
  readonly httpPort?: number;
  /** Whether the built-in catalog lists this server as the service `nomad`. */
  readonly listsItself?: boolean;
  /** Undefined unless the servers use an external Consul. */
  readonly consulIdentities?: ConsulIdentities | undefined;
  /** The versions reported in member and node lists. */
  readonly version: { readonly serai: string; readonly nomad: string };
  /** Number of concurrent scheduler workers. */
  readonly numSchedulers: number;
  readonly enabledSchedulers: readonly string[];
  readonly jobMaxPriority: number;
  readonly jobDefaultPriority: number;
  /** Maximum size of a stored job source, in bytes. Larger sources are discarded. */
  readonly jobMaxSourceBytes: number;
  readonly jobTrackedVersions: number;
  /** Maximum total count of a job's groups, or 0 for no limit. */
  readonly jobMaxCount: number;
  /** The initial scheduler configuration of a new region. Defaults to Nomad's. */
  readonly defaultSchedulerConfig?: SchedulerConfiguration | undefined;
  readonly gc: GcOptions;
  readonly acl: AclOptions;
  /** Age at which the leader rotates the gossip key. 0 or undefined disables rotation. */
  readonly gossipKeyRotationMs?: number;
  /** Whether nodes, servers and job services appear in the catalog automatically. */
  readonly catalog?: boolean;
  /** Whether the service mesh may be used (by default it may), and the ID in a new CA's trust domain, or '' for a random one. */
  readonly mesh?: { readonly enabled: boolean; readonly clusterId: string };
}
