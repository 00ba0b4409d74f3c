// SPDX-License-Identifier: MPL-2.0
// Lexical scopes. Each function call, loop iteration and quantifier iteration has its own.

import type { RuleExpression } from '../syntax/ast.ts';
import type { Value } from '../value/value.ts';

/** A Sentinel rule, which is evaluated lazily on first use and memoized for the rest of the run. */
export class Rule {
  readonly code: RuleExpression;
  readonly scope: Scope;
  state: 'new' | 'busy' | 'done' = 'new';
  value: Value = null;

  constructor(code: RuleExpression, scope: Scope) {
    this.code = code;
    this.scope = scope;
  }
}

/** A Sentinel variable scope, which maps names to values and rules and falls back to the enclosing scope. */
export class Scope {
  readonly #parent: Scope | undefined;
  /** Most scopes are iterations with one variable, so the first is stored inline and a Map is created only for more. */
  readonly #first: string | undefined;
  #value: Value | Rule;
  #names: Map<string, Value | Rule> | undefined;
  #fixed: Set<string> | undefined;

  constructor(parent?: Scope, first?: string, value: Value = null) {
    this.#parent = parent;
    this.#first = first;
    this.#value = value;
  }

  get(name: string): Value | Rule | undefined {
    for (let scope: Scope | undefined = this; scope; scope = scope.#parent) {
      if (scope.#first === name) return scope.#value;
      const found = scope.#names?.get(name);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Declares a variable in this scope, shadowing any outer one. */
  declare(name: string, value: Value | Rule): void {
    if (this.#first === name) this.#value = value;
    else {
      this.#names ??= new Map();
      this.#names.set(name, value);
    }
  }

  /** Declares a read-only variable in this scope. */
  declareConstant(name: string, value: Value): void {
    this.declare(name, value);
    this.#fixed ??= new Set();
    this.#fixed.add(name);
  }

  /** Assigns to the innermost variable of that name, or declares it here. Returns false if it is read-only. */
  set(name: string, value: Value | Rule): boolean {
    for (let scope: Scope | undefined = this; scope; scope = scope.#parent) {
      if (scope.#first !== name && !scope.#names?.has(name)) continue;
      if (scope.#fixed?.has(name)) return false;
      scope.declare(name, value);
      return true;
    }
    this.declare(name, value);
    return true;
  }
}
