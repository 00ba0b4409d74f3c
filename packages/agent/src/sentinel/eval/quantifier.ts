// SPDX-License-Identifier: MPL-2.0
// all, any, filter and map.

import { PolicyFault } from '../fault.ts';
import type { QuantifierExpression } from '../syntax/ast.ts';
import { mapFrom } from '../value/json.ts';
import { ListValue, MapValue, sizeOf, typeOf, Undefined, type Value } from '../value/value.ts';
import type { Evaluator } from './evaluator.ts';
import { hintFor, iterationScope, pairsOf, scopesOf } from './iteration.ts';
import type { Scope } from './scope.ts';

export function quantified(expression: QuantifierExpression, scope: Scope, on: Evaluator): Value {
  const { form, over: source, names, body } = expression;
  const over = on.evaluate(source, scope);
  if (over instanceof Undefined) return over;
  if (!(over instanceof ListValue) && !(over instanceof MapValue))
    throw new PolicyFault(source.at, `"${form}" can't go through ${typeOf(over)}${hintFor(over)}`);
  on.budget.charge(sizeOf(over), expression.at);
  const isMap = over instanceof MapValue;
  const scopeOf = (key: Value, value: Value): Scope => iterationScope(scope, names, { key, value, isMap });
  if (form === 'map')
    return new ListValue(Array.from(pairsOf(over), ([key, value]) => on.evaluate(body, scopeOf(key, value))));
  if (form === 'filter') return kept(over, (key, value) => on.truth(body, scopeOf(key, value)));
  return chained(scopesOf(over, names, scope), form, (inner) => on.truth(body, inner));
}

type Judge = (key: Value, value: Value) => boolean | Undefined;

/** As a chain of `and`, or of `or`: what is undefined stays so, unless an `or` finds something true behind it. */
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
