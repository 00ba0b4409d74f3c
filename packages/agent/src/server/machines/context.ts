// SPDX-License-Identifier: MPL-2.0

import type { ClusterContext } from '../cluster/context.ts';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { Heartbeats } from '../nodes/heartbeats.ts';

/** The services with which a server keeps the records of each machine consistent. */
export interface MachineContext
  extends CoreContext,
    Pick<ClusterContext, 'servers' | 'serverReports' | 'calls' | 'stateMembers' | 'gossip'> {
  readonly heartbeats: Heartbeats;
  readonly keyring: Keyring;
  /** Returns false if no machine responds at an address before the signal aborts. */
  readonly probeHost: (host: string, port: number, signal: AbortSignal) => Promise<boolean>;
}
