// SPDX-License-Identifier: MPL-2.0
// sprig's default, flow control and reflection functions.

import { defineFunction, defineStringFunction, stringArg, variadic } from '../values/arguments.ts';
import {
  type FunctionTable,
  GoDuration,
  GoFloat,
  GoMap,
  GoStruct,
  isList,
  isNil,
  isTrue,
  typeName,
  type Value,
} from '../values/value.ts';
import { isEqual } from './collections.ts';

function kindOf(value: Value): string {
  if (isNil(value)) return 'invalid';
  if (isList(value)) return 'slice';
  if (value instanceof GoMap) return 'map';
  if (value instanceof GoStruct) return value.typeName.startsWith('*') ? 'ptr' : 'struct';
  if (value instanceof GoFloat) return 'float64';
  if (value instanceof GoDuration || typeof value === 'bigint') return 'int64';
  return typeof value === 'object' ? 'string' : typeName(value);
}

/** sprig's functions for default values, conditions and type reflection. */
export const defaultFunctions: FunctionTable = {
  default: defineFunction([1, variadic], (fallback, value) => (isTrue(value) ? value : fallback)),
  empty: defineFunction(1, (value) => !isTrue(value)),
  coalesce: defineFunction([0, variadic], (...all) => all.find(isTrue)),
  all: defineFunction([0, variadic], (...all) => all.every(isTrue)),
  any: defineFunction([0, variadic], (...all) => all.some(isTrue)),
  ternary: defineFunction(3, (yes, no, which) => {
    if (typeof which !== 'boolean') throw new Error(`expected bool; got ${typeName(which)}`);
    return which ? yes : no;
  }),
  fail: defineStringFunction(1, () => {
    // The argument is not reported, because it may contain secrets.
    throw new Error('the template called fail');
  }),
  typeOf: defineFunction(1, typeName),
  typeIs: defineFunction(2, (name, value) => name === typeName(value)),
  typeIsLike: defineFunction(
    2,
    (name, value) => typeName(value) === name || typeName(value) === `*${stringArg(name)}`,
  ),
  kindOf: defineFunction(1, kindOf),
  kindIs: defineFunction(2, (kind, value) => kind === kindOf(value)),
  deepEqual: defineFunction(2, isEqual),
};
