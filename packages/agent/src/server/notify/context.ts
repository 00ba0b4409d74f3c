// SPDX-License-Identifier: MPL-2.0

import type { DenialLog } from '../authz/denials.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { OverviewContext } from '../overview/context.ts';
import type { PostureContext } from '../posture/context.ts';

/** Server dependencies of the notification endpoints, and of the leader's service that sends notifications. */
export interface NotifyContext extends OverviewContext, PostureContext {
  readonly keyring: Keyring;
  readonly denials: DenialLog;
}
