// SPDX-License-Identifier: MPL-2.0
// The values of Sentinel: an integer is a bigint, a float a number, text a string, null null.

import type { FunctionExpression } from '../syntax/ast.ts';

export type Value =
  | Undefined
  | null
  | boolean
  | bigint
  | number
  | string
  | ListValue
  | MapValue
  | FunctionValue
  | NativeFunction
  | NativeObject;

/** Carries where it came up first: that is what a user must know when a policy fails for it. */
export class Undefined {
  /** offset in the policy's text */
  readonly at: number;
  constructor(at: number) {
    this.at = at;
  }
}

export class ListValue {
  items: Value[];
  constructor(items: Value[]) {
    this.items = items;
  }
}

/** An integer and a float of one value are one key. */
export type MapKey = string | number | bigint | boolean;

export class MapValue {
  entries: Map<MapKey, Value>;
  constructor(entries: Map<MapKey, Value>) {
    this.entries = entries;
  }
}

/** The scope in which a function was made is the evaluation's own affair. */
export class FunctionValue {
  readonly code: FunctionExpression;
  readonly scope: object;
  constructor(code: FunctionExpression, scope: object) {
    this.code = code;
    this.scope = scope;
  }
}

/** Counts work against the policy's step limit. */
export interface Meter {
  /** @throws PolicyFault when the policy has used up its steps */
  charge(steps: number): void;
}

/** What a native function may do besides looking at its arguments. */
export interface Caller extends Meter {
  /** offset of the call */
  readonly at: number;
  call(callee: Value, args: readonly Value[]): Value;
  /** must be told before a list or map is changed in place */
  changing(collection: ListValue | MapValue): void;
  print(values: readonly Value[]): void;
  /** @throws PolicyFault at the call */
  fail(message: string): never;
}

export class NativeFunction {
  readonly name: string;
  /** fewest and most arguments */
  readonly arity: readonly [number, number];
  readonly run: (args: readonly Value[], caller: Caller) => Value;
  constructor(name: string, arity: readonly [number, number], run: NativeFunction['run']) {
    this.name = name;
    this.arity = arity;
    this.run = run;
  }
}

/** An import, or something that an import made (a time, a version, a decimal): fields, and nothing else. */
export class NativeObject {
  readonly name: string;
  /** undefined: there is no such field */
  readonly field: (name: string) => Value | undefined;
  /** steps charged for reading a field */
  readonly fieldSteps: number;
  constructor(name: string, field: NativeObject['field'], fieldSteps = 0) {
    this.name = name;
    this.fieldSteps = fieldSteps;
    this.field = field;
  }
}

export function typeOf(value: Value): string {
  if (value === null) return 'null';
  if (value instanceof Undefined) return 'undefined';
  if (value instanceof ListValue) return 'list';
  if (value instanceof MapValue) return 'map';
  if (value instanceof FunctionValue || value instanceof NativeFunction) return 'function';
  if (value instanceof NativeObject) return value.name;
  if (typeof value === 'bigint') return 'int';
  if (typeof value === 'number') return 'float';
  return typeof value === 'boolean' ? 'bool' : 'string';
}

export function isNumber(value: Value): value is bigint | number {
  return typeof value === 'bigint' || typeof value === 'number';
}

/** Undefined: it can't be a key. */
export function keyOf(value: Value): MapKey | undefined {
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isInteger(value) ? keyOf(BigInt(value)) : value;
  if (typeof value !== 'bigint') return undefined;
  const small = Number(value);
  return Number.isSafeInteger(small) ? small : value;
}

/** Steps for reading a string once; other values cost nothing. */
export function textSteps(value: Value | undefined): number {
  return typeof value === 'string' ? value.length >> 4 : 0;
}

/** Steps for searching `text` for `part`. In the worst case, all of `part` is compared at each position. */
export function searchSteps(text: string, part: string): number {
  return Math.floor((Math.max(0, text.length - part.length) * part.length) / 1_024);
}

export function sizeOf(collection: ListValue | MapValue): number {
  return collection instanceof ListValue ? collection.items.length : collection.entries.size;
}

export function valueOfKey(key: MapKey): Value {
  return typeof key === 'number' && Number.isInteger(key) ? BigInt(key) : key;
}

/** 64 bits, as the language has them: more wraps around. */
export function int64(value: bigint): bigint {
  return BigInt.asIntN(64, value);
}
