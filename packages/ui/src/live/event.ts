// SPDX-License-Identifier: MPL-2.0
// Parses the event stream. Payloads are dropped, because pages refetch the objects.

import { decode, int, list, str, struct } from '@serai/api';

/** An event from the agent's event stream, without its payload, which tells the web UI what to refetch. */
export interface LiveEvent {
  readonly topic: string;
  readonly type: string;
  readonly key: string;
  readonly namespace: string;
  readonly keys: readonly string[];
  readonly index: number;
}

const Batch = struct('Batch', {
  Index: int,
  Events: list(
    struct('Event', { Topic: str, Type: str, Key: str, Namespace: str, FilterKeys: list(str), Index: int }),
  ),
});

/** Parses one JSON message of the event stream. A heartbeat yields no events. */
export function parseEvents(text: string): LiveEvent[] {
  const { Events, Index } = decode(Batch, JSON.parse(text));
  return (Events ?? []).map((event) => ({
    topic: event.Topic,
    type: event.Type,
    key: event.Key,
    namespace: event.Namespace,
    keys: event.FilterKeys ?? [],
    index: event.Index || Index,
  }));
}
