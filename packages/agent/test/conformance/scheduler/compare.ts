// SPDX-License-Identifier: MPL-2.0
// Compares Serai's plans and sequences with Nomad's recorded runs.

import { must } from '#base';
import type { Facts } from '../nomad/compare.ts';
import {
  type Divergence,
  type KnownDifference,
  planDifferences,
  sequenceDifferences,
} from './known-differences.ts';
import { type Seen, sequences } from './parts.ts';

/** The result of comparing one part. */
export class Comparison {
  readonly unexplained: string[] = [];
  /** The cases in which each known difference occurred. */
  readonly explained = new Map<object, Set<string>>();
  /** The number of plans or steps that were compared. */
  compared = 0;

  /** Compares the facts after one step. Returns false if the products have parted ways. */
  add<D extends Divergence>(
    known: readonly KnownDifference<D>[],
    of: D,
    runs: readonly Facts[],
    label: string,
  ): boolean {
    this.compared += 1;
    let open = Object.keys({ ...of.nomad, ...of.serai }).filter(
      (fact) => fact !== 'message' && runs.every((run) => run[fact] !== of.serai[fact]),
    );
    for (const each of known) {
      const rest = open.filter((fact) => each.facts && !each.facts.includes(fact));
      if (rest.length === open.length || !each.when(of)) continue;
      this.explained.set(each, (this.explained.get(each) ?? new Set<string>()).add(of.name));
      if (!each.facts) return false;
      open = rest;
    }
    for (const fact of open)
      this.unexplained.push(`${label}: ${fact}: Nomad "${of.nomad[fact]}", Serai "${of.serai[fact]}"`);
    return open.length === 0;
  }
}

/** Compares all plans. A new field of the job schema must be recorded, or listed in `notCompared`. */
export function comparePlans([recorded]: readonly Seen[], seen: Seen): Comparison {
  const comparison = new Comparison();
  for (const [name, [serai = {}]] of Object.entries(seen)) {
    const [nomad = { result: 'not recorded: see notCompared in plan-samples.ts' }] = recorded?.[name] ?? [];
    comparison.add(planDifferences, { name, nomad, serai }, [nomad], name);
  }
  return comparison;
}

/** Compares each sequence until the products part ways. A fact may have its value from any of Nomad's runs. */
export function compareSequences(recorded: readonly Seen[], seen: Seen): Comparison {
  const comparison = new Comparison();
  for (const { name, spec: first, steps: later } of sequences) {
    const all = [{ do: 'run', change: {} } as const, ...later];
    let spec = first;
    for (const [at, step] of all.entries()) {
      if (step.do === 'run') spec = { ...spec, ...step.change };
      const runs = recorded.map((run) => must(run[name]?.[at], `the recording of ${name}`));
      const steps = all.slice(0, at + 1).map((each) => each.do);
      const nomad = runs[0] ?? {};
      const serai = seen[name]?.[at] ?? {};
      const before = seen[name]?.[at - 1] ?? {};
      const of = { name, nomad, serai, before, spec, steps, step: step.do };
      if (!comparison.add(sequenceDifferences, of, runs, `${name} (${spec.type}: ${steps.join(', ')})`))
        break;
    }
  }
  return comparison;
}
