// SPDX-License-Identifier: MPL-2.0
// The entry point of the Sentinel interpreter.

import { AppError } from '#base';
import { builtins } from './eval/builtins.ts';
import { Interpreter } from './eval/interpreter.ts';
import type { RegexCache } from './eval/operator-context.ts';
import { Rule, Scope } from './eval/scope.ts';
import { type TracedRule, Tracer } from './eval/tracer.ts';
import type { PolicyImport } from './imports/define.ts';
import { standardImports } from './imports/standard-imports.ts';
import { PolicyError, type Position, positionAt } from './policy-error.ts';
import type { PolicyTree } from './syntax/ast.ts';
import { checkPolicy } from './syntax/checks.ts';
import { parsePolicy } from './syntax/parser.ts';
import { formatPolicyValue } from './value/format.ts';
import { deepCopy } from './value/json.ts';
import { ListValue, MapValue, typeOf, Undefined, type Value } from './value/value.ts';

/** The global variables, parameters and current time that one Sentinel policy run is evaluated against. */
export interface PolicyInput {
  /** Global variables, such as `job` and `namespace`. */
  readonly globals: Readonly<Record<string, Value>>;
  readonly params?: Readonly<Record<string, Value>>;
  readonly nowMs: number;
}

/** The result of one Sentinel policy run: whether it passed, why not, and what it printed. */
export interface PolicyOutcome {
  readonly passed: boolean;
  /** The value of `main`, or null after an error. */
  readonly value: Value;
  /** Why the policy failed, or '' if it passed. */
  readonly message: string;
  /** Where the error occurred or the undefined value originated. */
  readonly position: Position | undefined;
  /** The output of `print`. */
  readonly output: string;
}

/** Options for compiling a Sentinel policy: the imports that it may use besides the standard ones. */
export interface PolicyOptions {
  /** Imports in addition to the standard ones. */
  readonly imports?: ReadonlyMap<string, PolicyImport>;
}

/** A parsed and validated Sentinel policy that can be run any number of times. */
export class Policy {
  readonly name: string;
  readonly text: string;
  readonly #tree: PolicyTree;
  readonly #imports: ReadonlyMap<string, PolicyImport>;
  readonly #patterns: RegexCache = new Map();

  /** @throws AppError `invalid` with line and column */
  constructor(name: string, text: string, options: PolicyOptions = {}) {
    this.name = name;
    this.text = text;
    this.#imports = new Map([...standardImports, ...(options.imports ?? [])]);
    try {
      this.#tree = parsePolicy(text);
      this.#checkImports();
      checkPolicy(this.#tree);
    } catch (error) {
      if (!(error instanceof PolicyError)) throw error;
      const { line, column } = positionAt(text, error.offset);
      throw new AppError('invalid', `${name}:${line}:${column}: ${error.message}`);
    }
  }

  /** The paths of the policy's imports. */
  get imports(): readonly string[] {
    return this.#tree.imports.map(({ path }) => path);
  }

  run(input: PolicyInput): PolicyOutcome {
    return this.#run(input, undefined);
  }

  /** Like `run`, but also returns a trace of each rule. */
  explain(input: PolicyInput): PolicyOutcome & { readonly rules: readonly TracedRule[] } {
    const tracer = new Tracer();
    return { ...this.#run(input, tracer), rules: tracer.rules };
  }

  #checkImports(): void {
    for (const { path, at } of this.#tree.imports) {
      if (this.#imports.has(path)) continue;
      if (path === 'http')
        throw new PolicyError(at, 'policies cannot access the network: there is no import "http"');
      const known = [...this.#imports.keys()].join(', ');
      throw new PolicyError(at, `unknown import ${JSON.stringify(path)}; available imports: ${known}`);
    }
  }

  #run(input: PolicyInput, tracer: Tracer | undefined): PolicyOutcome {
    const interpreter = new Interpreter(this.#patterns, tracer);
    const { budget } = interpreter;
    try {
      const scope = this.#scopeOf(interpreter, input);
      interpreter.statements.run(this.#tree.body, scope);
      const main = scope.get('main');
      const result = main instanceof Rule ? interpreter.force(main, 'main', main.code.at) : (main ?? null);
      // Copy the result, because `restore` undoes mutations of input collections.
      const value = deepCopy(result, interpreter.at(0));
      return { value, output: budget.output, ...this.#verdict(value) };
    } catch (error) {
      if (!(error instanceof PolicyError) && !(error instanceof RangeError)) throw error;
      const offset = error instanceof PolicyError ? error.offset : 0;
      const position = positionAt(this.text, offset);
      const message = error instanceof PolicyError ? error.message : 'the policy is nested too deeply';
      return { passed: false, value: null, message, position, output: budget.output };
    } finally {
      interpreter.restore();
    }
  }

  #scopeOf(interpreter: Interpreter, { globals, params = {}, nowMs }: PolicyInput): Scope {
    const scope = new Scope(builtins);
    for (const [name, value] of Object.entries(globals)) scope.declare(name, value);
    for (const { path, name } of this.#tree.imports) {
      const make = this.#imports.get(path);
      if (make) scope.declare(name, make({ nowMs, globals }));
    }
    for (const { name, fallback, at } of this.#tree.params) {
      if (Object.hasOwn(globals, name))
        throw new PolicyError(at, `${JSON.stringify(name)} is already defined`);
      const given = Object.hasOwn(params, name) ? params[name] : undefined;
      const value = given ?? (fallback && interpreter.evaluate(fallback, scope));
      if (value === undefined)
        throw new PolicyError(at, `the parameter ${name} has no value: give it a default`);
      scope.declare(name, value);
    }
    return scope;
  }

  #verdict(value: Value): Pick<PolicyOutcome, 'passed' | 'message' | 'position'> {
    const failed = (message: string, position?: Position) => ({ passed: false, message, position });
    if (value instanceof Undefined) {
      const position = positionAt(this.text, value.at);
      return failed(
        `"main" is undefined: the expression at this position has no value (use "else" to give it a default)`,
        position,
      );
    }
    const isList = value instanceof ListValue || value instanceof MapValue;
    if (value === null || typeof value === 'object' ? !isList : false)
      return failed(`"main" is ${typeOf(value)}: it must be a bool, or a list of violations`);
    const passed = isFine(value);
    return { passed, message: passed ? '' : `"main" is ${formatPolicyValue(value)}`, position: undefined };
  }
}

/** Whether a value of `main` passes: true, zero or empty. */
function isFine(value: Value): boolean {
  if (typeof value === 'boolean') return value;
  if (value instanceof ListValue) return value.items.length === 0;
  if (value instanceof MapValue) return value.entries.size === 0;
  return value === '' || value === 0n || value === 0;
}
