// SPDX-License-Identifier: MPL-2.0
// all, any, filter and map.

import { PolicyError } from '../policy-error.ts';
import type { QuantifierExpression } from '../syntax/ast.ts';
import { mapFrom } from '../value/json.ts';
import { ListValue, MapValue, sizeOf, typeOf, Undefined, type Value } from '../value/value.ts';
import type { Evaluator } from './evaluator.ts';
import { iterationHint, iterationScope, pairsOf, scopesOf } from './iteration.ts';
import type { Scope } from './scope.ts';

/** Evaluates a Sentinel `all`, `any`, `filter` or `map` expression. */
export function evaluateQuantifier(expression: QuantifierExpression, scope: Scope, on: Evaluator): Value {
  const { form, over: source, names, body } = expression;
  const over = on.evaluate(source, scope);
  if (over instanceof Undefined) return over;
  if (!(over instanceof ListValue) && !(over instanceof MapValue))
    throw new PolicyError(source.at, `"${form}" can't iterate over ${typeOf(over)}${iterationHint(over)}`);
  on.budget.charge(sizeOf(over), expression.at);
  const isMap = over instanceof MapValue;
  const scopeOf = (key: Value, value: Value): Scope => iterationScope(scope, names, { key, value, isMap });
  if (form === 'map')
    return new ListValue(Array.from(pairsOf(over), ([key, value]) => on.evaluate(body, scopeOf(key, value))));
  if (form === 'filter') return kept(over, (key, value) => on.truth(body, scopeOf(key, value)));
  return chained(scopesOf(over, names, scope), form, (inner) => on.truth(body, inner));
}

type Judge = (key: Value, value: Value) => boolean | Undefined;

/** Evaluates like a chain of `and` or `or`: undefined propagates, unless `any` later finds a true element. */
function chained(
  scopes: readonly Scope[],
  form: 'all' | 'any',
  judge: (scope: Scope) => boolean | Undefined,
): Value {
  let unknown: Undefined | undefined;
  for (const scope of scopes) {
    const result = judge(scope);
    if (result instanceof Undefined) {
      if (form === 'all') return result;
      unknown ??= result;
    } else if (result === (form === 'any')) return result;
  }
  return unknown ?? form === 'all';
}

function kept(over: ListValue | MapValue, judge: Judge): Value {
  const pairs: (readonly [Value, Value])[] = [];
  for (const [key, value] of pairsOf(over)) {
    const result = judge(key, value);
    if (result instanceof Undefined) return result;
    if (result) pairs.push([key, value]);
  }
  if (over instanceof ListValue) return new ListValue(pairs.map(([, value]) => value));
  return mapFrom(pairs) ?? null;
}
