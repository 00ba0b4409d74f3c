// SPDX-License-Identifier: MPL-2.0
// The interface through which statements and quantifiers call back into the interpreter.

import type { Expression } from '../syntax/ast.ts';
import type { ListValue, MapValue, Undefined, Value } from '../value/value.ts';
import type { RunBudget } from './budget.ts';
import type { OperatorContext } from './operator-context.ts';
import type { Scope } from './scope.ts';

/** Evaluates Sentinel expressions within one run's budget. */
export interface Evaluator {
  readonly budget: RunBudget;
  evaluate(expression: Expression, scope: Scope): Value;
  /** Evaluates a condition. Any value other than true or false becomes undefined. */
  truth(expression: Expression, scope: Scope): boolean | Undefined;
  /** Returns the context for an operator at this source offset. Call it after evaluating the operands. */
  at(offset: number): OperatorContext;
  /** Must be called before a list or map is mutated, so that the change can be undone after the run. */
  beforeMutation(collection: ListValue | MapValue): void;
}
