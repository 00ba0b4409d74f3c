// SPDX-License-Identifier: MPL-2.0

import type { TableSet } from '#state';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';

/**
 * The server's services and settings that the operator RPC endpoints use, such as those for scheduler configuration and
 * snapshots.
 */
export interface OperatorContext extends CoreContext {
  readonly keyring: Keyring;
  /** Throws to reject a snapshot before it is restored. */
  readonly checkState: ((tables: TableSet, origin: 'stored' | 'snapshot') => void) | undefined;
  /** Garbage-collects everything that is terminal, whatever its age. */
  readonly collectAll: () => Promise<void>;
}
