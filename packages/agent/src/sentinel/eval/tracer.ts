// SPDX-License-Identifier: MPL-2.0
// Records how each rule of a policy was evaluated. Policies are deterministic, so tracing is done in a second run and
// only on request.

import type { Expression, RuleExpression } from '../syntax/ast.ts';
import { formatPolicyValue } from '../value/format.ts';
import { Undefined, type Value } from '../value/value.ts';

/**
 * Maximum number of subexpressions, and separately of comparisons, recorded in a Sentinel trace. Further ones are
 * evaluated but not recorded.
 */
const maxParts = 500;
/** Maximum number of rule evaluations recorded in a Sentinel trace. Further ones are evaluated but not recorded. */
const maxRules = 500;
/** Maximum length in characters of a compared value shown in a Sentinel trace. Longer values are truncated. */
const maxSeen = 100;

/** A subexpression in the trace of a Sentinel policy run, with its result and its own subexpressions. */
export interface TracedExpression {
  /** Start offset in the policy source. */
  readonly at: number;
  readonly end: number;
  readonly value: Value;
  /** For a comparison, the source range and formatted value of each non-literal operand. */
  readonly operands: readonly { readonly at: number; readonly end: number; readonly value: string }[];
  readonly parts: readonly TracedExpression[];
}

/** The trace of one rule's evaluation in a Sentinel policy run. */
export interface TracedRule extends TracedExpression {
  /** Undefined for an anonymous rule. */
  readonly name: string | undefined;
}

interface Open {
  readonly parts: TracedExpression[];
  readonly operands: { at: number; end: number; value: string }[];
}

const shown: ReadonlySet<Expression['kind']> = new Set([
  'comparison',
  'logic',
  'not',
  'test',
  'quantifier',
  'call',
]);

const plainNames: ReadonlySet<string> = new Set(['true', 'false', 'null']);

/** Collects the trace of one Sentinel policy run: the rules and subexpressions evaluated, with their results. */
export class Tracer {
  /** In order of first use. */
  readonly rules: TracedRule[] = [];
  #open: Open | undefined;
  #count = 0;
  #comparisons = 0;

  rule(name: string | undefined, { at, end }: RuleExpression, work: () => Value): Value {
    const place = this.rules.length;
    if (place >= maxRules) return this.#within(work).value;
    // Reserve the slot, so that rules that this one uses come after it.
    this.rules.push({ name, at, end, value: null, operands: [], parts: [] });
    const { value, parts, operands } = this.#within(work);
    this.rules[place] = { name, at, end, value, operands, parts };
    return value;
  }

  watch({ kind, at, end }: Expression, work: () => Value): Value {
    const around = this.#open;
    if (!around || !shown.has(kind) || ++this.#count > maxParts) return work();
    const { value, parts, operands } = this.#within(work);
    around.parts.push({ at, end, value, operands, parts });
    return value;
  }

  /** Records the non-literal operands of a comparison. */
  operands({ left, right }: Extract<Expression, { kind: 'comparison' }>, first: Value, second: Value): void {
    if (!this.#open || ++this.#comparisons > maxParts) return;
    const pairs = [
      [left, first],
      [right, second],
    ] as const;
    for (const [operand, value] of pairs) {
      const { kind, at, end } = operand;
      const isPlain =
        kind === 'literal' || kind === 'list' || (kind === 'name' && plainNames.has(operand.name));
      if (isPlain || value instanceof Undefined) continue;
      this.#open.operands.push({ at, end, value: formatPolicyValue(value, maxSeen) });
    }
  }

  #within(work: () => Value): { value: Value } & Open {
    const around = this.#open;
    const own: Open = { parts: [], operands: [] };
    this.#open = own;
    const value = work();
    this.#open = around;
    return { value, ...own };
  }
}
