// SPDX-License-Identifier: MPL-2.0
// What the nodes' outbound rules have denied. The leader keeps it in memory only: each report is complete, and nodes
// repeat it while they have denials.

import { isIP } from 'node:net';
import type { EgressDenial } from '@serai/api';
import type { Clock } from '#base';
import { allowEgressCommand, deniedTarget } from '#model';
import type { StateReader } from '#state';

/** Maximum number of denials that the leader keeps from one node's report. Further ones are ignored. */
const maxDenialsPerNode = 1_024;
/** Time in milliseconds after which a node's report of denials is forgotten unless it is repeated. */
const reportLifeMs = 25_000;

function sum(a: EgressDenial, b: EgressDenial): EgressDenial {
  const [First = ''] = [a.First, b.First].sort();
  return { ...(a.Last > b.Last ? a : b), First, Count: a.Count + b.Count };
}

/** The leader's record of each node's latest denials. */
export class DenialReports {
  readonly #clock: Clock;
  readonly #byNode = new Map<string, { readonly denials: readonly EgressDenial[]; readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Replaces a node's report. Its addresses end up in commands, so nothing else may get through. */
  add(nodeId: string, reported: readonly EgressDenial[]): void {
    const denials = reported.filter(({ Address }) => isIP(Address) !== 0).slice(0, maxDenialsPerNode);
    this.#byNode.set(nodeId, { denials, atMs: this.#clock.monotonicMs() });
  }

  /** Returns the denials of existing jobs, summed over the nodes, the most frequent first. */
  list(state: StateReader): EgressDenial[] {
    const sums = new Map<string, EgressDenial>();
    for (const [nodeId, { denials, atMs }] of this.#byNode) {
      if (this.#clock.monotonicMs() - atMs > reportLifeMs) this.#byNode.delete(nodeId);
      else
        for (const denial of denials) {
          const { Namespace, JobID, Group, Address, Protocol, Port } = denial;
          const key = JSON.stringify([Namespace, JobID, Group, Address, Protocol, Port]);
          const known = sums.get(key);
          if (state.job(Namespace, JobID)) sums.set(key, known ? sum(known, denial) : denial);
        }
    }
    return [...sums.values()]
      .map((denial) => ({ ...denial, Command: allowEgressCommand(denial.Namespace, deniedTarget(denial)) }))
      .sort((a, b) => b.Count - a.Count);
  }
}
