// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { VariableLocks } from './variable-locks.ts';

/** The server's services that the RPC endpoints for Nomad variables use. */
export interface VariableContext extends CoreContext {
  readonly locks: VariableLocks;
  readonly keyring: Keyring;
}
