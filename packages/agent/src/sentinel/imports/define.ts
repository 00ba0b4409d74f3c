// SPDX-License-Identifier: MPL-2.0
// Helpers for defining Sentinel imports.

import {
  type CallContext,
  NativeFunction,
  NativeObject,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';

type Fields = Readonly<Record<string, Value>>;

/** The data of one policy run that a Sentinel import may read: the start time and the global variables. */
export interface ImportContext {
  /** Start time of the run, in Unix milliseconds. */
  readonly nowMs: number;
  /** The policy's global variables. */
  readonly globals: Readonly<Record<string, Value>>;
}

/** A factory for a module that Sentinel policies can import. It is called once per run. */
export type PolicyImport = (context: ImportContext) => NativeObject;

/** Creates a Sentinel object with a fixed set of fields. */
export function nativeObject(name: string, fields: Fields): NativeObject {
  return new NativeObject(name, (field) => (Object.hasOwn(fields, field) ? fields[field] : undefined));
}

/**
 * Defines a function of a Sentinel import whose arguments must be strings. It returns undefined if any argument is
 * undefined.
 */
export function stringFunction(
  name: string,
  arity: readonly [number, number],
  run: (caller: CallContext, ...texts: string[]) => Value,
): NativeFunction {
  return valueFunction(name, arity, (caller, ...values) =>
    run(caller, ...values.map((value) => stringArgument(caller, name, value))),
  );
}

/** Defines a function of a Sentinel import that returns undefined if any argument is undefined. */
export function valueFunction(
  name: string,
  arity: readonly [number, number],
  run: (caller: CallContext, ...values: Value[]) => Value,
): NativeFunction {
  return new NativeFunction(name, arity, (args, caller) => {
    const missing = args.find((value) => value instanceof Undefined);
    return missing ?? run(caller, ...args);
  });
}

/**
 * Returns an argument of the Sentinel function `name` as a string, counting its length against the run's step limit.
 * Fails for any other type.
 */
export function stringArgument(caller: CallContext, name: string, value: Value | undefined): string {
  if (typeof value !== 'string') return caller.fail(`${name} needs a string, not ${typeOf(value ?? null)}`);
  caller.charge(value.length >> 4);
  return value;
}
