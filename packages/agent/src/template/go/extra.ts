// SPDX-License-Identifier: MPL-2.0
// Additional functions for the CLI's `-t` templates. The value is the last argument, so that it can be piped in.

import { formatGoValue, goQuote } from '../values/print.ts';
import { trimSpace } from '../values/strings.ts';
import {
  compareBytes,
  type FunctionTable,
  GoMap,
  isList,
  isTrue,
  type TemplateFunction,
  toPlain,
  typeName,
  type Value,
} from '../values/value.ts';

const many = Number.POSITIVE_INFINITY;

function on(count: number, call: (...args: readonly string[]) => Value): TemplateFunction {
  return {
    min: count,
    max: count,
    call: (args) => {
      for (const arg of args)
        if (arg !== null && typeof arg === 'object') throw new Error(`expected string; got ${typeName(arg)}`);
      return call(...args.map((arg) => (arg === undefined ? '' : formatGoValue(arg))));
    },
  };
}

function items(value: Value): readonly Value[] {
  if (value === undefined || value === null) return [];
  if (isList(value)) return value;
  throw new Error(`expected a list; got ${typeName(value)}`);
}

function entries(value: Value): ReadonlyMap<string, Value> {
  if (value === undefined || value === null) return new Map();
  if (value instanceof GoMap) return value.entries;
  throw new Error(`expected a map; got ${typeName(value)}`);
}

function whole(value: Value): number {
  if (typeof value === 'number') return value;
  throw new Error(`expected integer; got ${typeName(value)}`);
}

const arithmetic = (call: (a: number, b: number) => number): TemplateFunction => ({
  min: 2,
  max: 2,
  call: ([a, b]) => call(whole(a), whole(b)),
});

function divided(a: number, b: number): number {
  if (b === 0) throw new Error('integer divide by zero');
  return Math.trunc(a / b);
}

function contains(part: Value, of: Value): boolean {
  if (typeof of === 'string') return of.includes(formatGoValue(part));
  return items(of).includes(part);
}

const jsonFunction = (indent: number): TemplateFunction => ({
  min: 1,
  max: 1,
  call: ([value]) => JSON.stringify(toPlain(value), null, indent),
});

/** The common sprig and consul-template functions that the CLI's `-t` templates offer beyond Go's built-ins. */
export const extraFunctions: FunctionTable = {
  json: jsonFunction(0),
  toJSON: jsonFunction(0),
  toJson: jsonFunction(0),
  toJSONPretty: jsonFunction(2),
  toPrettyJson: jsonFunction(2),
  join: { min: 2, max: 2, call: ([by, list]) => items(list).map(formatGoValue).join(formatGoValue(by)) },
  split: on(2, (by = '', text = '') => text.split(by)),
  upper: on(1, (text = '') => text.toUpperCase()),
  toUpper: on(1, (text = '') => text.toUpperCase()),
  lower: on(1, (text = '') => text.toLowerCase()),
  toLower: on(1, (text = '') => text.toLowerCase()),
  trim: on(1, (text = '') => trimSpace(text)),
  trimSpace: on(1, (text = '') => trimSpace(text)),
  trimPrefix: on(2, (prefix = '', text = '') => (text.startsWith(prefix) ? text.slice(prefix.length) : text)),
  trimSuffix: on(2, (suffix = '', text = '') =>
    suffix !== '' && text.endsWith(suffix) ? text.slice(0, -suffix.length) : text,
  ),
  replace: on(3, (from = '', to = '', text = '') => text.replaceAll(from, () => to)),
  hasPrefix: on(2, (prefix = '', text = '') => text.startsWith(prefix)),
  hasSuffix: on(2, (suffix = '', text = '') => text.endsWith(suffix)),
  contains: { min: 2, max: 2, call: ([part, of]) => contains(part, of) },
  quote: on(1, (text = '') => goQuote(text)),
  default: { min: 2, max: 2, call: ([fallback, value]) => (isTrue(value) ? value : fallback) },
  list: { min: 0, max: many, call: (args) => args },
  first: { min: 1, max: 1, call: ([list]) => items(list)[0] },
  last: { min: 1, max: 1, call: ([list]) => items(list).at(-1) },
  keys: { min: 1, max: 1, call: ([map]) => [...entries(map).keys()] },
  values: { min: 1, max: 1, call: ([map]) => [...entries(map).values()] },
  sort: { min: 1, max: 1, call: ([list]) => items(list).map(formatGoValue).sort(compareBytes) },
  add: arithmetic((a, b) => a + b),
  sub: arithmetic((a, b) => a - b),
  mul: arithmetic((a, b) => a * b),
  div: arithmetic(divided),
};
