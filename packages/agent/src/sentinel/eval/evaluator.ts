// SPDX-License-Identifier: MPL-2.0
// What the parts of the evaluation ask of each other.

import type { Expression } from '../syntax/ast.ts';
import type { ListValue, MapValue, Undefined, Value } from '../value/value.ts';
import type { Budget } from './budget.ts';
import type { Operating } from './operating.ts';
import type { Scope } from './scope.ts';

export interface Evaluator {
  readonly budget: Budget;
  evaluate(expression: Expression, scope: Scope): Value;
  /** as a condition: what is neither true nor false is undefined */
  truth(expression: Expression, scope: Scope): boolean | Undefined;
  /** for an operation at this place of the text, once its operands are worked out */
  at(offset: number): Operating;
  /** must be told before a list or map is changed in place */
  changing(collection: ListValue | MapValue): void;
}
