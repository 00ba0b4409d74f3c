// SPDX-License-Identifier: MPL-2.0
// How an import is written down.

import { type Caller, NativeFunction, NativeObject, typeOf, Undefined, type Value } from '../value/value.ts';

type Fields = Readonly<Record<string, Value>>;

export interface ImportContext {
  /** when the run began */
  readonly nowMs: number;
  /** what the policy sees without an import */
  readonly globals: Readonly<Record<string, Value>>;
}

/** What a policy can import, made anew for each run. */
export type Import = (context: ImportContext) => NativeObject;

export function objectOf(name: string, fields: Fields): NativeObject {
  return new NativeObject(name, (field) => (Object.hasOwn(fields, field) ? fields[field] : undefined));
}

/** A function of texts. What is undefined stays so. */
export function ofTexts(
  name: string,
  arity: readonly [number, number],
  run: (caller: Caller, ...texts: string[]) => Value,
): NativeFunction {
  return ofValues(name, arity, (caller, ...values) =>
    run(caller, ...values.map((value) => textOf(caller, name, value))),
  );
}

export function ofValues(
  name: string,
  arity: readonly [number, number],
  run: (caller: Caller, ...values: Value[]) => Value,
): NativeFunction {
  return new NativeFunction(name, arity, (args, caller) => {
    const missing = args.find((value) => value instanceof Undefined);
    return missing ?? run(caller, ...args);
  });
}

export function textOf(caller: Caller, name: string, value: Value | undefined): string {
  if (typeof value !== 'string') return caller.fail(`${name} needs a text, not ${typeOf(value ?? null)}`);
  caller.charge(value.length >> 4);
  return value;
}
