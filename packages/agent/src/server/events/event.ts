// SPDX-License-Identifier: MPL-2.0
// What subscribers are told about one row: topic, type, keys to filter by, and the object itself.

export interface Event {
  readonly topic: string;
  /** named for the write, not for the row: one write has events of several topics with the same type */
  readonly type: string;
  readonly key: string;
  /** '' for objects of no namespace, which every namespace sees */
  readonly namespace: string;
  /** further ids that a subscriber may ask for */
  readonly filterKeys: readonly string[] | null;
  /** Made when the event is encoded; most events are never read. */
  readonly payload: () => Readonly<Record<string, object>>;
}
