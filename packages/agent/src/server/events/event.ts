// SPDX-License-Identifier: MPL-2.0
// The event type of the event stream.

/** One entry of the event stream: a changed object with its topic, type and filter keys. */
export interface Event {
  readonly topic: string;
  /** Names the write, so events of several topics can share one type. */
  readonly type: string;
  readonly key: string;
  /** Empty for objects without a namespace, which subscribers of every namespace see. */
  readonly namespace: string;
  /** Additional IDs that a subscriber can filter by. */
  readonly filterKeys: readonly string[] | null;
  /** Whether the topic `*` leaves it out. */
  readonly isOptIn?: boolean;
  /** Made when the event is encoded; most events are never read. */
  readonly payload: () => Readonly<Record<string, object | boolean>>;
}
