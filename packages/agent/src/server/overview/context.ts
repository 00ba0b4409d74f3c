// SPDX-License-Identifier: MPL-2.0

import type { ServerEvidence } from '#audit';
import type { VaultClusters } from '#vault';
import type { ReplicationStatus } from '../acl/regions/replication-status.ts';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { ServerReports } from '../cluster/server-reports.ts';
import type { StateMembers } from '../cluster/state-members.ts';
import type { CoreContext } from '../core/context.ts';
import type { ImageReplica } from '../images/replica.ts';
import type { IngressNodes } from '../ingress/nodes.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { TaskAddressProbes } from '../machines/task-addresses.ts';
import type { DenialReports } from '../network/denial-reports.ts';
import type { Heartbeats } from '../nodes/heartbeats.ts';

/** Server dependencies of the Overview.* RPC endpoints, which return aggregated views of the cluster. */
export interface OverviewContext extends CoreContext {
  readonly servers: RegionServers;
  readonly calls: ServerCalls;
  readonly serverReports: ServerReports;
  /** Members of the managed etcd; undefined for a single server or an external etcd. */
  readonly stateMembers: StateMembers | undefined;
  readonly heartbeats: Heartbeats;
  readonly images: ImageReplica;
  readonly ingressNodes: IngressNodes;
  readonly taskAddresses: TaskAddressProbes;
  readonly denialReports: DenialReports;
  readonly vaults: VaultClusters;
  readonly keyring: Keyring;
  readonly aclReplication: ReplicationStatus;
  readonly serverEvidence: ServerEvidence | undefined;
}
