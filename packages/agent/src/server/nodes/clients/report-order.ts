// SPDX-License-Identifier: MPL-2.0
// Recognizes a client's report that a later one has overtaken. A client repeats an unanswered call on another server,
// so the first copy can still arrive afterward, and would bring an old status back.

import { boundedCache } from '#base';

/** Maximum number of nodes whose latest report is remembered. The one that has been silent for longest is evicted. */
const maxRememberedNodes = 100_000;

/** The place of a report among those of one agent process. Nomad's client sends none. */
interface ReportPlace {
  readonly AgentStartedMs?: number | undefined;
  readonly Sequence?: number | undefined;
}

/** Remembers the latest report of each node. */
export class ReportOrder {
  readonly #latest = boundedCache<ReportPlace>(maxRememberedNodes);

  /** Notes a report, and returns whether to apply it. Start times are only compared for equality, since clocks jump. */
  admit(nodeId: string, { AgentStartedMs, Sequence = 0 }: ReportPlace): boolean {
    if (Sequence === 0) return true;
    const latest = this.#latest.peek(nodeId);
    if (latest?.AgentStartedMs === AgentStartedMs && Sequence < (latest?.Sequence ?? 0)) return false;

    this.#latest.set(nodeId, { AgentStartedMs, Sequence });
    return true;
  }
}
