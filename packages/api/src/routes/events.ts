// SPDX-License-Identifier: MPL-2.0
// The event stream.

import { Event_Stream } from '../rpc/event.ts';
import { route, routeGroup } from './declare.ts';
import { text, texts } from './query.ts';
import { streamResponse } from './route.ts';

/** HTTP route declarations for the event stream. */
export const eventRoutes = routeGroup('event', {
  /** One JSON object a line. `topic`: `Topic` or `Topic:key`. */
  stream: route({
    by: Event_Stream,
    path: '/v1/event/stream',
    query: { topic: texts, index: text },
    response: streamResponse,
  }),
});
