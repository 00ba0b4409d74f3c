// SPDX-License-Identifier: MPL-2.0
// How a function is declared: its parameters with types, and what it does.

import type { Random } from '#base';
import type { Budget } from '../budget.ts';
import type { Expression } from '../syntax/ast.ts';
import type { HclType } from '../value/type.ts';
import type { Value } from '../value/value.ts';

/** A parameter of an HCL function. */
export interface Parameter {
  readonly name: string;
  readonly type: HclType;
  /** null is refused unless this is set. */
  readonly nullable?: boolean;
}

/** The signature and implementation of an HCL function. */
export interface FunctionSpec {
  readonly name: string;
  readonly parameters: readonly Parameter[];
  /** Takes all further arguments. */
  readonly rest?: Parameter;
  /** Arguments arrive converted to the types of their parameters. Throws ArgumentError or FunctionError. */
  readonly call: (args: readonly Value[], context: CallContext) => Value;
  /** Instead of `call`, for functions that look at the expressions (try, can, convert). */
  readonly special?: (args: readonly Expression[], context: SpecialContext) => Value;
}

/**
 * What an HCL function's implementation receives besides its arguments: the evaluation's resource budget, to which it
 * charges its work.
 */
export interface CallContext {
  readonly budget: Budget;
}

/**
 * What an HCL function that evaluates its own arguments, such as `try`, receives: the resource budget and an expression
 * evaluator.
 */
export interface SpecialContext extends CallContext {
  evaluate(expression: Expression): Value;
}

/** HCL functions by name. */
export type FunctionTable = ReadonlyMap<string, FunctionSpec>;

/**
 * The file system access behind HCL's `file()`, `fileexists()` and the like. Paths are as the user wrote them; the
 * implementation resolves and confines them.
 */
export interface FileAccess {
  /** Content, or throws an Error whose message the user sees. At most `maxBytes`. */
  read(path: string, maxBytes: number): Uint8Array;
  exists(path: string): boolean;
  /** Relative paths of regular files below the directory that match the glob, sorted. */
  glob(directory: string, pattern: string, maxFiles: number): readonly string[];
  absolute(path: string): string;
  /** Expands a leading `~`. */
  expandHome(path: string): string;
}

/** The file access and randomness that the standard HCL functions use. */
export interface FunctionOptions {
  /** Absent: file functions report that file access is off. */
  readonly files?: FileAccess;
  readonly random: Random;
}

/** Error for an invalid argument of an HCL function, identified by its index. */
export class ArgumentError extends Error {
  override readonly name = 'ArgumentError';
  readonly index: number;
  constructor(index: number, message: string) {
    super(message);
    this.index = index;
  }
}

/** Error for an HCL function call that failed as a whole, not because of one argument. */
export class FunctionError extends Error {
  override readonly name = 'FunctionError';
}
