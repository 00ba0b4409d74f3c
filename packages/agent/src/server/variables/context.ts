// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { VariableLocks } from './variable-locks.ts';

/** Dependencies of the variable endpoints. */
export interface VariableContext extends CoreContext {
  readonly locks: VariableLocks;
  readonly keyring: Keyring;
}
