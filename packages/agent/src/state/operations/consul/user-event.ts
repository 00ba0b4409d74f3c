// SPDX-License-Identifier: MPL-2.0
// State operations for user events, of which the most recent are kept.

import type { UserEvent } from '@serai/api';
import { numberKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';

/** Maximum number of user events that the catalog keeps. The oldest are deleted first. */
export const maxUserEvents = 256;

/** Stores a Consul user event, and deletes the oldest beyond `maxUserEvents`. */
export function addUserEvent(tx: Tx, event: UserEvent): void {
  const rows = [...tx.list('userEvents')];
  // Two in one batch have the same index: their order would be lost.
  if (rows.at(-1)?.CreateIndex === tx.index) tx.defer();
  const LTime = (rows.at(-1)?.Event.LTime ?? 0) + 1;
  for (const { Event, CreateIndex } of rows.slice(0, Math.max(0, rows.length + 1 - maxUserEvents)))
    tx.delete('userEvents', numberKey(CreateIndex) + Event.ID);
  tx.put('userEvents', { Event: { ...event, LTime }, CreateIndex: tx.index });
}
