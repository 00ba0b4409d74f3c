// SPDX-License-Identifier: MPL-2.0
// The scores of a node under Nomad's names. Every allocation keeps those of five nodes for good, and nodes that are ranked one
// after another mostly have the same: they share one object.

/** The components of a node's placement score. */
export interface ScoreParts {
  readonly fit: number;
  readonly antiAffinity: number;
  readonly affinity: number;
  readonly penalty: number;
  /** Undefined if the job has no spread. */
  readonly spread: number | undefined;
}

type Scores = Readonly<Record<string, number>>;

/**
 * Builds the per-node placement scores in an allocation's metrics, with Nomad's score names. It reuses the last object
 * when the scores are equal, to save memory.
 */
export class SharedScores {
  #last: Scores = {};

  of({ fit, antiAffinity, affinity, penalty, spread }: ScoreParts): Scores {
    const last = this.#last;
    if (
      last['binpack'] === fit &&
      last['job-anti-affinity'] === antiAffinity &&
      last['node-affinity'] === affinity &&
      last['node-reschedule-penalty'] === penalty &&
      last['allocation-spread'] === spread
    )
      return last;
    const scores = {
      binpack: fit,
      'job-anti-affinity': antiAffinity,
      'node-affinity': affinity,
      'node-reschedule-penalty': penalty,
    };
    this.#last = spread === undefined ? scores : { ...scores, 'allocation-spread': spread };
    return this.#last;
  }
}
