// SPDX-License-Identifier: MPL-2.0
// Interns equal values among loaded rows. A million parsed allocations repeat a few thousand node IDs, the resources of
// a few groups and a few hundred scores. Rows that this process wrote already share them.

import type { Allocation, AllocMetric, NodeScoreMeta } from '@serai/api';

type Counts = Readonly<Record<string, number>>;

/** Deduplicates equal strings and objects among loaded allocations, to save memory. */
export class Interner {
  readonly #texts = new Map<string, string>();
  readonly #objects = new Map<string, unknown>();
  /** the last ones with this sum */
  readonly #counts = new Map<number, Counts>();
  readonly #maxValues: number;

  /** `maxValues` is the number of distinct values per kind at which the cache is cleared. */
  constructor(maxValues: number) {
    this.#maxValues = maxValues;
  }

  /** Interns a freshly parsed allocation in place. */
  alloc(alloc: Allocation): Allocation {
    if (alloc.Metrics) this.#metrics(alloc.Metrics);
    return Object.assign(alloc, {
      Namespace: this.#text(alloc.Namespace),
      NodeID: this.#text(alloc.NodeID),
      NodeName: this.#text(alloc.NodeName),
      EvalID: this.#text(alloc.EvalID),
      JobID: this.#text(alloc.JobID),
      TaskGroup: this.#text(alloc.TaskGroup),
      DeploymentID: this.#text(alloc.DeploymentID),
      DesiredStatus: this.#text(alloc.DesiredStatus),
      ClientStatus: this.#text(alloc.ClientStatus),
      AllocatedResources: this.#object(alloc.AllocatedResources),
      DesiredTransition: this.#object(alloc.DesiredTransition),
    });
  }

  /** Interns the parts of the metrics. The whole is unique because of its allocation time. */
  #metrics(metrics: { -readonly [K in keyof AllocMetric]: AllocMetric[K] }): void {
    metrics.NodesAvailable &&= this.#same(metrics.NodesAvailable);
    metrics.ClassFiltered &&= this.#same(metrics.ClassFiltered);
    metrics.ConstraintFiltered &&= this.#same(metrics.ConstraintFiltered);
    metrics.ClassExhausted &&= this.#same(metrics.ClassExhausted);
    metrics.DimensionExhausted &&= this.#same(metrics.DimensionExhausted);
    metrics.ScoreMetaData &&= metrics.ScoreMetaData.map(
      ({ NodeID, Scores, NormScore }): NodeScoreMeta => ({
        NodeID: this.#text(NodeID),
        Scores: Scores && this.#same(Scores),
        NormScore,
      }),
    );
  }

  #text(text: string): string {
    return this.#texts.get(text) ?? this.#remember(this.#texts, text, text);
  }

  #object<T>(value: T): T {
    if (value === null) return value;
    const text = JSON.stringify(value);
    return (this.#objects.get(text) ?? this.#remember(this.#objects, text, value)) as T;
  }

  #same(counts: Counts): Counts {
    let sum = 0;
    for (const name in counts) sum += counts[name] as number;
    const known = this.#counts.get(sum);
    return known && areEqual(known, counts) ? known : this.#remember(this.#counts, sum, counts);
  }

  #remember<K, V>(values: Map<K, V>, key: K, value: V): V {
    if (values.size >= this.#maxValues) values.clear();
    values.set(key, value);
    return value;
  }
}

/** Compares key order too, since it appears in responses. */
function areEqual(a: Counts, b: Counts): boolean {
  const names = Object.keys(a);
  let at = 0;
  for (const name in b) if (names[at++] !== name || a[name] !== b[name]) return false;
  return at === names.length;
}
