// SPDX-License-Identifier: MPL-2.0
// What the endpoints and the leader's duties share.

import type { Auditor } from '#audit';
import type { Clock, Logger, Metrics, Random } from '#base';
import type { Engine } from '#engine';
import type { AgentInsight, JoinLimiter, NodeConnections } from '#rpc';
import type { StateStore, WriteLoop } from '#state';
import type { Authority } from './authz/authority.ts';
import type { Holds } from './authz/holds.ts';
import type { Refusals } from './authz/refusals.ts';
import type { TokenRates } from './authz/token-rates.ts';
import type { CatalogAuthority } from './catalog/acl/catalog-authority.ts';
import type { SessionTimers } from './catalog/session-timers.ts';
import type { ServerGossip } from './cluster/gossip-view.ts';
import type { Fitness } from './cluster/leadership/fitness.ts';
import type { RegionServers } from './cluster/region-servers.ts';
import type { ServerCalls } from './cluster/server-calls.ts';
import type { StateMembers } from './cluster/state-members.ts';
import type { BlockedEvals } from './evals/blocked-evals.ts';
import type { EvalBroker } from './evals/eval-broker.ts';
import type { EventBroker } from './events/event-broker.ts';
import type { Keyring } from './keyring/keyring.ts';
import type { Heartbeats } from './nodes/heartbeats.ts';
import type { ServerDependencies, ServerOptions } from './options.ts';
import type { Pki } from './pki/pki.ts';
import type { VariableLocks } from './variables/variable-locks.ts';
import type { VaultClusters } from './vault/vault-clusters.ts';

export interface ServerContext {
  readonly options: ServerOptions;
  readonly engine: Engine;
  readonly store: StateStore;
  readonly writes: WriteLoop;
  readonly broker: EvalBroker;
  readonly blocked: BlockedEvals;
  readonly heartbeats: Heartbeats;
  /** who calls, and what they may do */
  readonly authority: Authority;
  /** the same for Consul's tokens and the catalog */
  readonly catalogAuthority: CatalogAuthority;
  /** calls that end when their caller may not have them any more */
  readonly holds: Holds;
  /** what was refused lately, for who asks why */
  readonly refusals: Refusals;
  readonly auditor: Auditor;
  /** who holds locks on variables */
  readonly locks: VariableLocks;
  /** sessions of the catalog that must be renewed */
  readonly sessions: SessionTimers;
  readonly rates: TokenRates;
  readonly nodes: NodeConnections;
  /** this server among the others */
  readonly servers: RegionServers;
  /** what keeps this server from its work */
  readonly fitness: Fitness;
  /** calls to other servers */
  readonly calls: ServerCalls;
  /** who holds the state; undefined: this server alone, or an etcd that others run */
  readonly stateMembers: StateMembers | undefined;
  /** undefined: switched off */
  readonly events: EventBroker | undefined;
  /** root keys: `seal` what is secret before it comes into the state, `open` it where it is used */
  readonly keyring: Keyring;
  /** where tasks get their secrets from */
  readonly vaults: VaultClusters;
  /** the region's own CA; undefined: certificates are made elsewhere */
  readonly pki: Pki | undefined;
  readonly joins: JoinLimiter;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** `ip:port` of the RPC address that others use for this server */
  readonly rpcAddress: () => string;
  /** names in certificates decide who may call what (tls.verify_server_hostname) */
  readonly verifyNames: () => boolean;
  /** true once this server leads and its tables are current */
  readonly isLeader: () => boolean;
  /** undefined: this server knows of no other */
  readonly gossip: ServerGossip | undefined;
  readonly tlsStatus: ServerDependencies['tlsStatus'];
  readonly agentFacts: ServerDependencies['agentFacts'];
  readonly checkState: ServerDependencies['checkState'];
  readonly recentCalls: ServerDependencies['recentCalls'];
  /** what this agent shows of itself; undefined: nothing */
  readonly insight: AgentInsight | undefined;
  /** aborted when this server stops: nothing waits any longer */
  readonly stopping: AbortSignal;
  /** runs a garbage collection of everything that is terminal, whatever its age */
  readonly collectAll: () => Promise<void>;
}
