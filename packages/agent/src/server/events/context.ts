// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { EventBroker } from './event-broker.ts';

/** The server's services that the event stream (`/v1/event/stream`) uses. */
export interface EventContext extends CoreContext {
  /** Undefined when the event stream is disabled. */
  readonly events: EventBroker | undefined;
}
