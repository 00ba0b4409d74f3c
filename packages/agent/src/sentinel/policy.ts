// SPDX-License-Identifier: MPL-2.0
// A policy: read once, asked often.

import { AppError } from '#base';
import { builtins } from './eval/builtins.ts';
import { Machine } from './eval/machine.ts';
import type { Patterns } from './eval/operating.ts';
import { Rule, Scope } from './eval/scope.ts';
import { type TracedRule, Tracer } from './eval/tracer.ts';
import { PolicyFault, type Position, positionAt } from './fault.ts';
import type { Import } from './imports/define.ts';
import { standardImports } from './imports/list.ts';
import type { PolicyTree } from './syntax/ast.ts';
import { checkPolicy } from './syntax/checks.ts';
import { parsePolicy } from './syntax/parser.ts';
import { copyOf } from './value/json.ts';
import { showValue } from './value/text.ts';
import { ListValue, MapValue, typeOf, Undefined, type Value } from './value/value.ts';

export interface PolicyInput {
  /** what the policy sees without an import: `job`, `namespace`, … */
  readonly globals: Readonly<Record<string, Value>>;
  readonly params?: Readonly<Record<string, Value>>;
  readonly nowMs: number;
}

export interface PolicyOutcome {
  readonly passed: boolean;
  /** of `main`; null when there is none */
  readonly value: Value;
  /** why it did not pass, for people; empty when it did */
  readonly message: string;
  /** where it went wrong, or first became undefined */
  readonly position: Position | undefined;
  /** what it printed */
  readonly output: string;
}

export interface PolicyOptions {
  /** besides the standard ones */
  readonly imports?: ReadonlyMap<string, Import>;
}

export class Policy {
  readonly name: string;
  readonly text: string;
  readonly #tree: PolicyTree;
  readonly #imports: ReadonlyMap<string, Import>;
  readonly #patterns: Patterns = new Map();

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
      if (!(error instanceof PolicyFault)) throw error;
      const { line, column } = positionAt(text, error.offset);
      throw new AppError('invalid', `${name}:${line}:${column}: ${error.message}`);
    }
  }

  /** Names of what it imports. */
  get imports(): readonly string[] {
    return this.#tree.imports.map(({ path }) => path);
  }

  run(input: PolicyInput): PolicyOutcome {
    return this.#run(input, undefined);
  }

  /** The same once more, with how its rules came to their values. */
  explain(input: PolicyInput): PolicyOutcome & { readonly rules: readonly TracedRule[] } {
    const tracer = new Tracer();
    return { ...this.#run(input, tracer), rules: tracer.rules };
  }

  #checkImports(): void {
    for (const { path, at } of this.#tree.imports) {
      if (this.#imports.has(path)) continue;
      if (path === 'http')
        throw new PolicyFault(at, 'a policy can not reach the network: there is no import "http"');
      const known = [...this.#imports.keys()].join(', ');
      throw new PolicyFault(at, `there is no import ${JSON.stringify(path)}; there are ${known}`);
    }
  }

  #run(input: PolicyInput, tracer: Tracer | undefined): PolicyOutcome {
    const machine = new Machine(this.#patterns, tracer);
    const { budget } = machine;
    try {
      const scope = this.#scopeOf(machine, input);
      machine.statements.run(this.#tree.body, scope);
      const main = scope.get('main');
      const result = main instanceof Rule ? machine.force(main, 'main', main.code.at) : (main ?? null);
      // a list that was given to the policy gets its own elements back when this is over
      const value = copyOf(result, machine.at(0));
      return { value, output: budget.output, ...this.#verdict(value) };
    } catch (error) {
      if (!(error instanceof PolicyFault) && !(error instanceof RangeError)) throw error;
      const offset = error instanceof PolicyFault ? error.offset : 0;
      const position = positionAt(this.text, offset);
      const message = error instanceof PolicyFault ? error.message : 'the policy goes too deep';
      return { passed: false, value: null, message, position, output: budget.output };
    } finally {
      machine.restore();
    }
  }

  #scopeOf(machine: Machine, { globals, params = {}, nowMs }: PolicyInput): Scope {
    const scope = new Scope(builtins);
    for (const [name, value] of Object.entries(globals)) scope.declare(name, value);
    for (const { path, name } of this.#tree.imports) {
      const make = this.#imports.get(path);
      if (make) scope.declare(name, make({ nowMs, globals }));
    }
    for (const { name, fallback, at } of this.#tree.params) {
      if (Object.hasOwn(globals, name)) throw new PolicyFault(at, `${JSON.stringify(name)} is there already`);
      const given = Object.hasOwn(params, name) ? params[name] : undefined;
      const value = given ?? (fallback && machine.evaluate(fallback, scope));
      if (value === undefined)
        throw new PolicyFault(at, `the parameter ${name} has no value: give it a default`);
      scope.declare(name, value);
    }
    return scope;
  }

  #verdict(value: Value): Pick<PolicyOutcome, 'passed' | 'message' | 'position'> {
    const failed = (message: string, position?: Position) => ({ passed: false, message, position });
    if (value instanceof Undefined) {
      const position = positionAt(this.text, value.at);
      return failed(`"main" is undefined: what stands there has no value (… else … gives it one)`, position);
    }
    const isList = value instanceof ListValue || value instanceof MapValue;
    if (value === null || typeof value === 'object' ? !isList : false)
      return failed(`"main" is ${typeOf(value)}: it must be a bool, or a list of what is wrong`);
    const passed = isFine(value);
    return { passed, message: passed ? '' : `"main" is ${showValue(value)}`, position: undefined };
  }
}

/** True, or nothing that is wrong. */
function isFine(value: Value): boolean {
  if (typeof value === 'boolean') return value;
  if (value instanceof ListValue) return value.items.length === 0;
  if (value instanceof MapValue) return value.entries.size === 0;
  return value === '' || value === 0n || value === 0;
}
