// SPDX-License-Identifier: MPL-2.0
// The union of what all features need. Only the composition root (the files at the top of server/) uses it.

import type { Auditor, EvidenceRecorder } from '#audit';
import type { AclContext } from './acl/context.ts';
import type { AllocContext } from './allocs/context.ts';
import type { ApplyContext } from './apply/context.ts';
import type { AuditContext } from './audit/context.ts';
import type { Reauthorizer } from './authz/reauthorizer.ts';
import type { TokenRateLimiter } from './authz/token-rates.ts';
import type { BackupContext } from './backup/context.ts';
import type { ClusterContext } from './cluster/context.ts';
import type { OldCopy } from './cluster/old-copy.ts';
import type { CatalogContext } from './consul/context.ts';
import type { EventContext } from './events/context.ts';
import type { ImageContext } from './images/context.ts';
import type { JobContext } from './jobs/context.ts';
import type { KeyringContext } from './keyring/context.ts';
import type { LeaderContext } from './leader/context.ts';
import type { ImportContext } from './migrate/context.ts';
import type { NetworkContext } from './network/context.ts';
import type { NodeContext } from './nodes/context.ts';
import type { OperatorContext } from './operator/context.ts';
import type { ServerOptions } from './options.ts';
import type { OverviewContext } from './overview/context.ts';
import type { PkiContext } from './pki/context.ts';
import type { PostureContext } from './posture/context.ts';
import type { QuotaContext } from './quotas/context.ts';
import type { RebootContext } from './reboot/context.ts';
import type { SearchEndpointContext } from './search/context.ts';
import type { VariableContext } from './variables/context.ts';
import type { VaultContext } from './vault/context.ts';
import type { VolumeContext } from './volumes/context.ts';

/** All services and settings that a server provides to its RPC endpoints and background work. */
export interface ServerContext
  extends AclContext,
    AllocContext,
    ApplyContext,
    AuditContext,
    BackupContext,
    CatalogContext,
    ClusterContext,
    EventContext,
    ImageContext,
    ImportContext,
    JobContext,
    KeyringContext,
    LeaderContext,
    NetworkContext,
    NodeContext,
    OperatorContext,
    OverviewContext,
    PkiContext,
    PostureContext,
    QuotaContext,
    RebootContext,
    SearchEndpointContext,
    VariableContext,
    VaultContext,
    VolumeContext {
  readonly options: ServerOptions;
  readonly vaults: VaultContext['vaults'];
  readonly pki: PkiContext['pki'];
  /** Ends open calls whose caller has lost the permission for them. */
  readonly reauthorizer: Reauthorizer;
  readonly oldCopy: OldCopy;
  readonly auditor: Auditor;
  readonly evidence: EvidenceRecorder;
  readonly rates: TokenRateLimiter;
}
