// SPDX-License-Identifier: MPL-2.0
// Writes down how the rules of a policy came to their values. A policy gives the same result each time, so this is done
// in a second run, when somebody wants to know.

import type { Expression, RuleExpression } from '../syntax/ast.ts';
import { showValue } from '../value/text.ts';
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

export interface TracedPart {
  /** place in the policy's text */
  readonly at: number;
  readonly end: number;
  readonly value: Value;
  /** what was compared: the text of the operand's place, and its value */
  readonly saw: readonly { readonly at: number; readonly end: number; readonly value: string }[];
  readonly parts: readonly TracedPart[];
}

export interface TracedRule extends TracedPart {
  /** undefined: it has no name of its own */
  readonly name: string | undefined;
}

interface Open {
  readonly parts: TracedPart[];
  readonly saw: { at: number; end: number; value: string }[];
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

export class Tracer {
  /** in the order in which they were asked for */
  readonly rules: TracedRule[] = [];
  #open: Open | undefined;
  #count = 0;
  #comparisons = 0;

  rule(name: string | undefined, { at, end }: RuleExpression, work: () => Value): Value {
    const place = this.rules.length;
    if (place >= maxRules) return this.#within(work).value;
    // its place is kept: rules that it asks for come behind it
    this.rules.push({ name, at, end, value: null, saw: [], parts: [] });
    const { value, parts, saw } = this.#within(work);
    this.rules[place] = { name, at, end, value, saw, parts };
    return value;
  }

  watch({ kind, at, end }: Expression, work: () => Value): Value {
    const around = this.#open;
    if (!around || !shown.has(kind) || ++this.#count > maxParts) return work();
    const { value, parts, saw } = this.#within(work);
    around.parts.push({ at, end, value, saw, parts });
    return value;
  }

  /** The operands of a comparison that are no plain values. */
  saw({ left, right }: Extract<Expression, { kind: 'comparison' }>, first: Value, second: Value): void {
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
      this.#open.saw.push({ at, end, value: showValue(value, maxSeen) });
    }
  }

  #within(work: () => Value): { value: Value } & Open {
    const around = this.#open;
    const own: Open = { parts: [], saw: [] };
    this.#open = own;
    const value = work();
    this.#open = around;
    return { value, ...own };
  }
}
