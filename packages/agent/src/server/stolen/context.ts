// SPDX-License-Identifier: MPL-2.0

import type { ClusterContext } from '../cluster/context.ts';
import type { OperationContext } from '../operations/context.ts';
import type { PkiContext } from '../pki/context.ts';
import type { VaultContext } from '../vault/context.ts';

/** The services that locking out a stolen machine needs. */
export interface StolenContext
  extends PkiContext,
    Pick<ClusterContext, 'calls'>,
    Pick<VaultContext, 'vaults'>,
    Pick<OperationContext, 'operationActivity'> {}
