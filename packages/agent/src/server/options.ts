// SPDX-License-Identifier: MPL-2.0
// What the composition root hands to a server.

import type { AgentFacts, AgentTlsStatus, Trouble } from '@serai/api';
import type { Auditor, LoggedCall } from '#audit';
import type { Clock, Logger, Metrics, Random } from '#base';
import type { Engine } from '#engine';
import type { TlsStore } from '#pki';
import type { AgentInsight, YamuxLimits } from '#rpc';
import type { TableSet } from '#state';
import type { VaultClusterOptions, VaultClustersDependencies } from '#vault';
import type { ServerGossip } from './cluster/gossip-view.ts';
import type { Peers } from './cluster/peers.ts';
import type { StateMembers } from './cluster/state-members.ts';
import type { CatalogAclOptions } from './consul/acl/token-resolver.ts';
import type { CoreOptions } from './core/options.ts';
import type { EvalBrokerOptions } from './evals/eval-broker.ts';
import type { KeyringOptions } from './keyring/options.ts';
import type { HeartbeatOptions } from './nodes/heartbeats.ts';
import type { IntroductionOptions } from './nodes/options.ts';
import type { PkiOptions } from './pki/options.ts';
import type { SearchOptions } from './search/options.ts';

export interface ServerOptions extends CoreOptions {
  /** address of the RPC listener; null: none, everybody who calls is in this process */
  readonly rpcBind: { readonly host: string; readonly port: number } | null;
  readonly heartbeat: HeartbeatOptions;
  readonly evalBroker: EvalBrokerOptions;
  /** the event stream; `bufferSize`: commits kept for subscribers that ask for an earlier index */
  readonly events: { readonly enabled: boolean; readonly bufferSize: number };
  readonly search: SearchOptions;
  /** which new nodes are let in; left out: as usual */
  readonly introduction?: IntroductionOptions;
  readonly limits: {
    readonly handshakeTimeoutMs: number;
    readonly maxConnsPerClient: number;
    /** units a second of a token that comes in through other agents; left out: no limit */
    readonly rates?: { readonly perToken: number; readonly exemptManagement: boolean };
  };
  readonly keyring: KeyringOptions;
  /** the region's own CA; without it certificates come from elsewhere, or there are none */
  readonly pki?: PkiOptions;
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
