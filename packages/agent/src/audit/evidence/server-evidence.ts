// SPDX-License-Identifier: MPL-2.0
// Where a server's decisions go: into its part of the cluster's audit log, and into the memory of the change timeline.

import type { Clock, Random, Startable } from '#base';
import type { Decision } from '../call.ts';
import { formatDecision } from '../event-text.ts';
import { eventOf } from '../reading/event.ts';
import { maxRecentChanges, RecentChanges, timelineKinds } from '../recent-changes.ts';
import type { EvidenceLog } from './log.ts';
import { Evidence, type EvidenceOutput } from './recorder.ts';
import { searchEvidence } from './search.ts';

interface Dependencies {
  /** Undefined if the server's audit log is disabled. */
  readonly log: EvidenceLog | undefined;
  readonly clock: Clock;
  readonly random: Pick<Random, 'uuid'>;
}

/** A server's evidence: the recorder of its decisions, and what they are written to. */
export class ServerEvidence implements EvidenceOutput, Startable {
  readonly recorder: Evidence;
  readonly recent = new RecentChanges();
  readonly log: EvidenceLog | undefined;
  readonly #agent: string;
  readonly #deps: Dependencies;

  constructor(agent: string, dependencies: Dependencies) {
    this.#agent = agent;
    this.#deps = dependencies;
    this.log = dependencies.log;
    this.recorder = new Evidence(this, dependencies.clock);
  }

  get countsReads(): boolean {
    return this.log !== undefined;
  }

  async start(): Promise<void> {
    if (!this.log) return;
    await this.log.start();
    const page = { size: maxRecentChanges, isForward: false, token: '', clock: this.#deps.clock };
    const found = await searchEvidence(this.log.store, { kinds: timelineKinds, outcome: 'ok' }, page).catch(
      // A damaged file must not keep the server down. The next search reports it.
      () => ({ events: [] }),
    );
    for (const event of found.events.reverse()) this.recent.add(event);
  }

  async stop(): Promise<void> {
    this.recorder.stop();
    await this.log?.stop();
  }

  requireWritable(): void {
    this.log?.requireWritable();
  }

  write(decision: Decision, isAwaited: boolean): Promise<void> | undefined {
    const { clock, random } = this.#deps;
    const id = random.uuid();
    const at = clock.nowIso();
    if (timelineKinds.includes(decision.call.kind) && !decision.outcome.failure)
      this.recent.add(eventOf(decision, { id, at, agent: this.#agent }));
    return this.log?.add(formatDecision(id, at, decision), isAwaited);
  }

  /** Writes what is counted or queued, so that a search finds it. */
  async flush({ reads }: { readonly reads: boolean }): Promise<void> {
    this.recorder.flush({ reads });
    await this.log?.flush();
  }
}
