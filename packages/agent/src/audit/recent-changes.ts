// SPDX-License-Identifier: MPL-2.0
// Keeps a server's recent changes in memory for the change timeline, even if no audit log is configured.

import type { AuditEvent, AuditKind } from '@serai/api';

/** Maximum number of recent changes kept in memory. The oldest are dropped first. */
export const maxRecentChanges = 5_000;

/** The kinds of audit event that the change timeline shows. */
export const timelineKinds: readonly AuditKind[] = ['change', 'access', 'login', 'shell'];

/** The newest events of the change timeline. */
export class RecentChanges {
  #events: AuditEvent[] = [];

  /** Newest first. */
  get events(): readonly AuditEvent[] {
    return this.#events.toReversed();
  }

  /** Adds an event that is newer than all others. */
  add(event: AuditEvent): void {
    this.#events.push(event);
    // Cut now and then, not for each event.
    if (this.#events.length > maxRecentChanges * 1.2) this.#events = this.#events.slice(-maxRecentChanges);
  }
}
