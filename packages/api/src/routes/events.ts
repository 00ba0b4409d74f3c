// SPDX-License-Identifier: MPL-2.0
// The event stream.

import { Event_Stream } from '../rpc/event.ts';
import { text, texts } from './query.ts';
import { noBody, read, route, streamResponse } from './route.ts';

/** HTTP route declarations for the event stream. */
export const eventRoutes = {
  /** One JSON object a line. `topic`: `Topic` or `Topic:key`. */
  stream: route({
    name: 'event.stream',
    by: Event_Stream,
    methods: read,
    path: '/v1/event/stream',
    query: { topic: texts, index: text },
    request: noBody,
    response: streamResponse,
    blocking: false,
    paginated: false,
    security: {
      callers: 'user',
      bodyLimitBytes: 0,
      rate: 'stream',
      audit: 'read',
    },
  }),
} as const;
