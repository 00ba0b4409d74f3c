// SPDX-License-Identifier: MPL-2.0
// sprig's default, flow control and reflection functions.

import { many, takes, takesTexts, textOf } from '../values/arguments.ts';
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
  default: takes([1, many], (fallback, value) => (isTrue(value) ? value : fallback)),
  empty: takes(1, (value) => !isTrue(value)),
  coalesce: takes([0, many], (...all) => all.find(isTrue)),
  all: takes([0, many], (...all) => all.every(isTrue)),
  any: takes([0, many], (...all) => all.some(isTrue)),
  ternary: takes(3, (yes, no, which) => {
    if (typeof which !== 'boolean') throw new Error(`expected bool; got ${typeName(which)}`);
    return which ? yes : no;
  }),
  fail: takesTexts(1, () => {
    // The argument is not reported, because it may contain secrets.
    throw new Error('the template called fail');
  }),
  typeOf: takes(1, typeName),
  typeIs: takes(2, (name, value) => name === typeName(value)),
  typeIsLike: takes(2, (name, value) => typeName(value) === name || typeName(value) === `*${textOf(name)}`),
  kindOf: takes(1, kindOf),
  kindIs: takes(2, (kind, value) => kind === kindOf(value)),
  deepEqual: takes(2, isEqual),
};
