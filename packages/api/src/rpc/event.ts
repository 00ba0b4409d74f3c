// SPDX-License-Identifier: MPL-2.0
// Event.*: what changes in the state, as it changes.

import { readsObject } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { int, list, map, ptr, type Static, str, struct } from '../schema.ts';
import { queryOptions, rawBytes, streamMethod } from './method.ts';
import { RpcErrorFrame } from './stream-frames.ts';

/** A frame of the event stream. Data is one JSON object: `{"Index": …, "Events": […]}`, or `{}` as a heartbeat. */
export const EventStreamFrame = struct('EventStreamWrapper', {
  Error: ptr(RpcErrorFrame),
  Event: ptr(struct('EventJson', { Data: rawBytes })),
});
export interface EventStreamFrame extends Static<typeof EventStreamFrame> {}

/**
 * Streams state change events. Topics maps topics to keys, and either may be `*`. Index is the first one wanted, or 0
 * for everything still buffered.
 */
export const Event_Stream = streamMethod(
  'Event.Stream',
  {
    ...readsObject(
      anyOf('read-job', 'host-volume-read', 'csi-read-volume', 'node:read', 'plugin:read', 'management'),
    ),
    rate: 'stream',
  },
  {
    request: struct('EventStreamRequest', { Topics: map(list(str)), Index: int, ...queryOptions }),
    receive: EventStreamFrame,
    failure: 'wrapper',
  },
);
