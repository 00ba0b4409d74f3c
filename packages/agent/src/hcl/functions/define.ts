// SPDX-License-Identifier: MPL-2.0
// Shorthands for declaring functions.

import { type HclNumber, toDouble } from '../value/number.ts';
import { anyType, type HclType, listOf, numberType, setOf, stringType } from '../value/type.ts';
import type { HclObject, Value } from '../value/value.ts';
import type { CallContext, FunctionSpec, Parameter } from './spec.ts';

/** An HCL function's positional arguments, already converted to their declared types. */
export class Arguments {
  readonly values: readonly Value[];

  constructor(values: readonly Value[]) {
    this.values = values;
  }

  get count(): number {
    return this.values.length;
  }

  any(index: number): Value {
    return this.values[index] ?? null;
  }

  text(index: number): string {
    return this.values[index] as string;
  }

  /** The nearest double. */
  number(index: number): number {
    return toDouble(this.exact(index));
  }

  /** With every digit. */
  exact(index: number): HclNumber {
    return this.values[index] as HclNumber;
  }

  list(index: number): readonly Value[] {
    return this.values[index] as readonly Value[];
  }

  texts(index: number): readonly string[] {
    return this.values[index] as readonly string[];
  }

  map(index: number): HclObject {
    return this.values[index] as HclObject;
  }

  from(index: number): readonly Value[] {
    return this.values.slice(index);
  }
}

type Body = (args: Arguments, context: CallContext) => Value;

/** Declares an HCL function with a fixed number of parameters. */
export function define(name: string, parameters: readonly Parameter[], body: Body): FunctionSpec {
  return { name, parameters, call: (args, context) => body(new Arguments(args), context) };
}

/** Declares an HCL function whose last parameter takes zero or more arguments. */
export function defineVariadic(name: string, parameters: readonly Parameter[], body: Body): FunctionSpec {
  const rest = parameters.at(-1);
  const call = (args: readonly Value[], context: CallContext): Value => body(new Arguments(args), context);
  const fixed = parameters.slice(0, -1);
  return rest ? { name, parameters: fixed, rest, call } : { name, parameters: fixed, call };
}

const parameterOf =
  (type: HclType) =>
  (name: string): Parameter => ({ name, type });

/** Declares a string parameter of an HCL function. */
export const text = parameterOf(stringType);
/** Declares a number parameter of an HCL function. */
export const number = parameterOf(numberType);
/** Declares an HCL function parameter of any type. */
export const any = parameterOf(anyType);
/** Declares a list-of-strings parameter of an HCL function. */
export const textList = parameterOf(listOf(stringType));
/** Declares a set parameter of an HCL function. */
export const set = parameterOf(setOf(anyType));

/** Returns a copy of an HCL function's parameter declaration that also accepts null. */
export function nullable(parameter: Parameter): Parameter {
  return { ...parameter, nullable: true };
}
