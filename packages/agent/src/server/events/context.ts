// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { EventBroker } from './event-broker.ts';

/** Dependencies of the event stream. */
export interface EventContext extends CoreContext {
  /** Undefined when the event stream is disabled. */
  readonly events: EventBroker | undefined;
}
