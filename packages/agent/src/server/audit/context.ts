// SPDX-License-Identifier: MPL-2.0

import type { ServerEvidence } from '#audit';
import type { ClusterContext } from '../cluster/context.ts';
import type { CoreContext } from '../core/context.ts';
import type { AuditReplica } from './replica.ts';

/** Server dependencies of the Audit.* RPC endpoints. */
export interface AuditContext
  extends CoreContext,
    Pick<ClusterContext, 'servers' | 'calls' | 'serverReports'> {
  /** Undefined for a server that is not part of an agent. */
  readonly serverEvidence: ServerEvidence | undefined;
  readonly auditReplica: AuditReplica;
}
