// SPDX-License-Identifier: MPL-2.0
// Sentinel's runtime values.

import type { FunctionExpression } from '../syntax/ast.ts';

/** A Sentinel runtime value. An int is a bigint and a float is a number. */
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

/** Sentinel's `undefined`. It records where it originated, so that a failing policy can report that position. */
export class Undefined {
  /** offset in the policy's text */
  readonly at: number;
  constructor(at: number) {
    this.at = at;
  }
}

/** A mutable Sentinel list. */
export class ListValue {
  items: Value[];
  constructor(items: Value[]) {
    this.items = items;
  }
}

/** The normalized key of a Sentinel map. An int and an equal float are the same key. */
export type MapKey = string | number | bigint | boolean;

/** A mutable Sentinel map. */
export class MapValue {
  entries: Map<MapKey, Value>;
  constructor(entries: Map<MapKey, Value>) {
    this.entries = entries;
  }
}

/** A user-defined Sentinel function with the scope that it closes over, which is opaque outside the interpreter. */
export class FunctionValue {
  readonly code: FunctionExpression;
  readonly scope: object;
  constructor(code: FunctionExpression, scope: object) {
    this.code = code;
    this.scope = scope;
  }
}

/** Counts the work of a running Sentinel policy against its limit on evaluation steps. */
export interface StepMeter {
  /** @throws PolicyError when the policy has used up its steps */
  charge(steps: number): void;
}

/** The Sentinel interpreter's services that a function implemented in TypeScript can use during one call. */
export interface CallContext extends StepMeter {
  /** offset of the call */
  readonly at: number;
  call(callee: Value, args: readonly Value[]): Value;
  /** Must be called before a list or map is mutated, so that the change can be undone after the run. */
  beforeMutation(collection: ListValue | MapValue): void;
  print(values: readonly Value[]): void;
  /** @throws PolicyError at the call */
  fail(message: string): never;
}

/** A Sentinel function that is implemented in TypeScript. */
export class NativeFunction {
  readonly name: string;
  /** Minimum and maximum number of arguments. */
  readonly arity: readonly [number, number];
  readonly run: (args: readonly Value[], caller: CallContext) => Value;
  constructor(name: string, arity: readonly [number, number], run: NativeFunction['run']) {
    this.name = name;
    this.arity = arity;
    this.run = run;
  }
}

/**
 * A read-only Sentinel object with computed fields: an import, or a time, version or decimal that an import created.
 */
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

/** Returns the Sentinel type name of a value, as `types.type_of` reports it. */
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

/** Whether a Sentinel value is an int or a float. */
export function isNumber(value: Value): value is bigint | number {
  return typeof value === 'bigint' || typeof value === 'number';
}

/** Converts a Sentinel value to a map key. Returns undefined if its type cannot be a key. */
export function keyOf(value: Value): MapKey | undefined {
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isInteger(value) ? keyOf(BigInt(value)) : value;
  if (typeof value !== 'bigint') return undefined;
  const small = Number(value);
  return Number.isSafeInteger(small) ? small : value;
}

/** Returns how many evaluation steps it costs a Sentinel policy to read a string once. Other values cost nothing. */
export function stringSteps(value: Value | undefined): number {
  return typeof value === 'string' ? value.length >> 4 : 0;
}

/**
 * Returns how many evaluation steps it costs a Sentinel policy to search `text` for `part`. In the worst case, all of
 * `part` is compared at each position.
 */
export function searchSteps(text: string, part: string): number {
  return Math.floor((Math.max(0, text.length - part.length) * part.length) / 1_024);
}

/** Returns the number of elements in a Sentinel list or map. */
export function sizeOf(collection: ListValue | MapValue): number {
  return collection instanceof ListValue ? collection.items.length : collection.entries.size;
}

/** Converts a map key back to a Sentinel value. */
export function valueOfKey(key: MapKey): Value {
  return typeof key === 'number' && Number.isInteger(key) ? BigInt(key) : key;
}

/** Wraps an integer to the signed 64-bit range. */
export function int64(value: bigint): bigint {
  return BigInt.asIntN(64, value);
}
