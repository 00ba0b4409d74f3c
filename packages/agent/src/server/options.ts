// SPDX-License-Identifier: MPL-2.0
// The settings and services that the agent passes to a server.

import type { AgentFacts, AgentTlsStatus } from '@serai/api';
import type { Auditor, ServerEvidence } from '#audit';
import type { Clock, Conditions, Logger, Metrics, Random } from '#base';
import type { Engine } from '#engine';
import type { BlobFiles } from '#images';
import type { TlsStore } from '#pki';
import type { AgentDiagnostics, YamuxLimits } from '#rpc';
import type { AllocLimits, TableSet } from '#state';
import type { VaultClusterOptions, VaultClustersDependencies } from '#vault';
import type { ReadGitSource } from './apply/context.ts';
import type { BackupTools } from './backup/context.ts';
import type { ServerGossip } from './cluster/gossip-view.ts';
import type { Peers } from './cluster/peers.ts';
import type { StateMembers } from './cluster/state-members.ts';
import type { CatalogAclOptions } from './consul/acl/token-resolver.ts';
import type { CoreOptions } from './core/options.ts';
import type { EvalBrokerOptions } from './evals/eval-broker.ts';
import type { KeyringOptions } from './keyring/options.ts';
import type { MachineContext } from './machines/context.ts';
import type { HeartbeatOptions } from './nodes/heartbeats.ts';
import type { IntroductionOptions } from './nodes/options.ts';
import type { OperationContext } from './operations/context.ts';
import type { PkiOptions } from './pki/options.ts';
import type { SearchOptions } from './search/options.ts';

/** All settings of a server. */
export interface ServerOptions extends CoreOptions {
  /** The RPC listener's address, or null to accept in-process calls only. */
  readonly rpcBind: { readonly host: string; readonly port: number } | null;
  readonly heartbeat: HeartbeatOptions;
  readonly evalBroker: EvalBrokerOptions;
  /** Event stream settings. `bufferSize` is the number of commits buffered for late subscribers. */
  readonly events: { readonly enabled: boolean; readonly bufferSize: number };
  readonly search: SearchOptions;
  /** Admission of new nodes. */
  readonly introduction?: IntroductionOptions;
  readonly limits: {
    readonly handshakeTimeoutMs: number;
    readonly maxConnsPerClient: number;
    /** The rate limit for tokens forwarded by other agents, in units per second. No limit by default. */
    readonly rates?: { readonly perToken: number; readonly exemptManagement: boolean };
  };
  readonly keyring: KeyringOptions;
  /** The built-in CA. Undefined if certificates are issued elsewhere or TLS is off. */
  readonly pki?: PkiOptions;
  /** The catalog's ACL settings. By default they follow the region's, and anonymous requests are denied. */
  readonly catalogAcl?: CatalogAclOptions;
  /** The enabled Vault clusters. */
  readonly vaults?: readonly VaultClusterOptions[];
  /** Overrides for the limits of multiplexed client sessions. */
  readonly yamux?: Partial<YamuxLimits>;
}

/** The services that the agent provides to a server. */
export interface ServerDependencies {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Decides whether the RPC port is encrypted; without it the port is plain. */
  readonly tls?: TlsStore;
  /** The gossip pool. Undefined for a single server. */
  readonly gossip?: ServerGossip;
  /** The other servers. Defaults to the gossip pool's. */
  readonly peers?: Peers;
  /** Members of the managed etcd. Undefined for a single server or an external etcd. */
  readonly stateMembers?: StateMembers | undefined;
  /** Reports the agent's certificates. */
  readonly tlsStatus?: (signal: AbortSignal) => Promise<AgentTlsStatus>;
  /** Reports the agent's configuration for the security audit. */
  readonly agentFacts?: (signal: AbortSignal, withPorts?: boolean) => Promise<AgentFacts>;
  /** Reboots the agent's machine if it is still in that boot. Returns why it could not, or ''. */
  readonly rebootMachine?: (bootId: string) => Promise<string>;
  /** Throws to reject the stored state at startup, or a snapshot before it is restored. */
  readonly checkState?: (tables: TableSet, origin: 'stored' | 'snapshot') => void;
  /** For tests: lower limits make a small cluster pack its allocations. */
  readonly allocLimits?: AllocLimits | undefined;
  /** The agent's logs and profiles. */
  readonly diagnostics?: AgentDiagnostics;
  /** The agent's conditions, which the server adds to and publishes. By default it has its own. */
  readonly conditions?: Conditions;
  /** Probes another server's machine. Defaults to a TCP connection attempt. */
  readonly probeHost?: MachineContext['probeHost'];
  /** Connects to a Vault cluster. Defaults to HTTP. */
  readonly connectVault?: VaultClustersDependencies['connect'];
  /** Where the layers of pushed images are kept. Without it, pushes are rejected. */
  readonly imageFiles?: BlobFiles | undefined;
  /** Fetches and parses a Git source. */
  readonly readGitSource?: ReadGitSource;
  /** restic and the server's directory. Without them, no backup target can be used. */
  readonly backupTools?: BackupTools;
  /** Replaces the kinds of operation, so that tests can interrupt their steps. */
  readonly operationKinds?: OperationContext['operationKinds'];
  /** The agent's own audit sinks. */
  readonly auditor?: Auditor;
  /** This server's part of the cluster's audit log. */
  readonly serverEvidence?: ServerEvidence | undefined;
}
