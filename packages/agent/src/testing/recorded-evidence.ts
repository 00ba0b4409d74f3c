// SPDX-License-Identifier: MPL-2.0

import type { AuditEvent } from '@serai/api';
import { type Decision, eventOf, ServerEvidence } from '#audit';
import { type Clock, systemRandom } from '#base';

/** A server's evidence that keeps every event in memory instead of files, including counts of routine reads. */
export class RecordedEvidence extends ServerEvidence {
  readonly events: AuditEvent[] = [];
  readonly #clock: Clock;

  constructor(clock: Clock) {
    super('test', { log: undefined, clock, random: systemRandom });
    this.#clock = clock;
  }

  override get countsReads(): boolean {
    return true;
  }

  override write(decision: Decision, isAwaited: boolean): Promise<void> | undefined {
    this.events.push(eventOf(decision, { id: systemRandom.uuid(), at: this.#clock.nowIso() }));
    return super.write(decision, isAwaited);
  }
}
