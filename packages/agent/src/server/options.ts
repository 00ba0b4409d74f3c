// SPDX-License-Identifier: MPL-2.0
// What the composition root hands to a server.

import type { AgentFacts, AgentTlsStatus, SchedulerConfiguration, Trouble } from '@serai/api';
import type { Auditor, LoggedCall } from '#audit';
import type { Clock, Logger, Metrics, Random, Secret } from '#base';
import type { Engine } from '#engine';
import type { TlsStore } from '#pki';
import type { AgentInsight, YamuxLimits } from '#rpc';
import type { TableSet } from '#state';
import type { CatalogAclOptions } from './catalog/acl/catalog-authority.ts';
import type { ServerGossip } from './cluster/gossip-view.ts';
import type { Peers } from './cluster/peers.ts';
import type { StateMembers } from './cluster/state-members.ts';
import type { EvalBrokerOptions } from './evals/eval-broker.ts';
import type { KeyringOptions } from './keyring/options.ts';
import type { HeartbeatOptions } from './nodes/heartbeats.ts';
import type { IntroductionOptions } from './nodes/node-introduction.ts';
import type { PkiOptions } from './pki/options.ts';
import type { VaultClusterOptions } from './vault/options.ts';
import type { VaultClustersDependencies } from './vault/vault-clusters.ts';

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

export interface SearchOptions {
  readonly fuzzyEnabled: boolean;
  /** matching objects of one kind that a fuzzy search takes */
  readonly limitQuery: number;
  /** results of one kind in its answer */
  readonly limitResults: number;
  /** shorter texts are refused, in characters */
  readonly minTermLength: number;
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

export interface ServerOptions {
  readonly region: string;
  readonly datacenter: string;
  /** name of the agent; members are called `<name>.<region>` */
  readonly name: string;
  /** stable over restarts */
  readonly serverId: string;
  /** address of the RPC listener; null: none, everybody who calls is in this process */
  readonly rpcBind: { readonly host: string; readonly port: number } | null;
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
  readonly heartbeat: HeartbeatOptions;
  readonly evalBroker: EvalBrokerOptions;
  readonly gc: GcOptions;
  /** the event stream; `bufferSize`: commits kept for subscribers that ask for an earlier index */
  readonly events: { readonly enabled: boolean; readonly bufferSize: number };
  readonly search: SearchOptions;
  readonly acl: AclOptions;
  /** which new nodes are let in; left out: as usual */
  readonly introduction?: IntroductionOptions;
  readonly limits: {
    readonly handshakeTimeoutMs: number;
    readonly maxConnsPerClient: number;
    /** units a second of a token that comes in through other agents; left out: no limit */
    readonly rates?: { readonly perToken: number; readonly exemptManagement: boolean };
  };
  readonly keyring: KeyringOptions;
  /** age at which the leader replaces the gossip key; 0 or left out: never */
  readonly gossipKeyRotationMs?: number;
  /** the region's own CA; without it certificates come from elsewhere, or there are none */
  readonly pki?: PkiOptions;
  /** nodes, servers and services of jobs are in the catalog, too; left out: only what is registered there */
  readonly catalog?: boolean;
  /** who may do what in the catalog; left out: as for everything else, and nobody without a token */
  readonly catalogAcl?: CatalogAclOptions;
  /** those that are enabled; left out: jobs can't use any */
  readonly vaults?: readonly VaultClusterOptions[];
  /** sessions with clients; what is left out is as usual */
  readonly yamux?: Partial<YamuxLimits>;
}

export interface ServerDependencies {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Decides whether the RPC port is encrypted; without it the port is plain. */
  readonly tls?: TlsStore;
  /** the other servers; left out: there are none */
  readonly gossip?: ServerGossip;
  /** where the others are; left out: as gossip says */
  readonly peers?: Peers;
  /** who holds the state together with this server; left out: nobody, or somebody else sees to it */
  readonly stateMembers?: StateMembers | undefined;
  /** the agent's certificates; left out: it does not tell */
  readonly tlsStatus?: (signal: AbortSignal) => Promise<AgentTlsStatus>;
  /** how the agent is set up; left out: it does not tell */
  readonly agentFacts?: (signal: AbortSignal) => Promise<AgentFacts>;
  /** Throws to reject the stored state at startup, or a snapshot before it is restored. */
  readonly checkState?: (tables: TableSet, origin: 'stored' | 'snapshot') => void;
  /** what the agent remembers of calls, newest first; left out: nothing */
  readonly recentCalls?: () => readonly LoggedCall[];
  /** what the agent shows of itself; left out: nothing */
  readonly insight?: AgentInsight;
  /** what keeps a server from its work on this machine; left out: nothing */
  readonly machineTroubles?: () => readonly Trouble[];
  /** opens the way to a vault; left out: over HTTP */
  readonly connectVault?: VaultClustersDependencies['connect'];
  /** gets calls from other machines; left out: nobody */
  readonly auditor?: Auditor;
}
