// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { ReplicationStatus } from '../acl/regions/replication-status.ts';
import type { ApplyContext } from '../apply/context.ts';
import type { BackupContext } from '../backup/context.ts';
import type { ServerGossip } from '../cluster/gossip-view.ts';
import type { SelfCheck } from '../cluster/leadership/self-check.ts';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { StateMembers } from '../cluster/state-members.ts';
import type { CatalogTokenResolver } from '../consul/acl/token-resolver.ts';
import type { SessionTimers } from '../consul/session-timers.ts';
import type { CoreOptions } from '../core/options.ts';
import type { BlockedEvals } from '../evals/blocked-evals.ts';
import type { EvalBroker } from '../evals/eval-broker.ts';
import type { IngressNodes } from '../ingress/nodes.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { MachineContext } from '../machines/context.ts';
import type { MeshReports } from '../mesh/reports.ts';
import type { Heartbeats } from '../nodes/heartbeats.ts';
import type { NotifyContext } from '../notify/context.ts';
import type { OperationContext } from '../operations/context.ts';
import type { VariableLocks } from '../variables/variable-locks.ts';

/** Server dependencies of the background services that only the leader runs. */
export interface LeaderContext extends NotifyContext, ApplyContext, BackupContext, OperationContext {
  readonly options: CoreOptions & ApplyContext['options'];
  readonly probeHost: MachineContext['probeHost'];
  readonly catalogTokenResolver: CatalogTokenResolver;
  readonly broker: EvalBroker;
  readonly blocked: BlockedEvals;
  readonly heartbeats: Heartbeats;
  readonly locks: VariableLocks;
  readonly sessions: SessionTimers;
  readonly servers: RegionServers;
  readonly calls: ServerCalls;
  readonly selfCheck: SelfCheck;
  readonly aclReplication: ReplicationStatus;
  /** Members of the managed etcd; undefined for a single server or an external etcd. */
  readonly stateMembers: StateMembers | undefined;
  /** Undefined when this server does not gossip. */
  readonly gossip: ServerGossip | undefined;
  readonly keyring: Keyring;
  readonly ingressNodes: IngressNodes;
  readonly meshReports: MeshReports;
  readonly vaults: VaultClusters;
}
