// SPDX-License-Identifier: MPL-2.0
// Names and what they stand for. A function, a loop and a quantifier each have a scope within the one around them.

import type { RuleExpression } from '../syntax/ast.ts';
import type { Value } from '../value/value.ts';

/** Worked out at its first use, with what its names stand for then; the value stays for the whole run. */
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

export class Scope {
  readonly #parent: Scope | undefined;
  /** Each element of a collection has a scope of its own, with one or two names: a map only for more. */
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

  /** In this scope, whatever those around it have. */
  declare(name: string, value: Value | Rule): void {
    if (this.#first === name) this.#value = value;
    else {
      this.#names ??= new Map();
      this.#names.set(name, value);
    }
  }

  /** `declare`, and it can't be set again. */
  fix(name: string, value: Value): void {
    this.declare(name, value);
    this.#fixed ??= new Set();
    this.#fixed.add(name);
  }

  /** In the scope that has the name, else in this one. False: it can't be set again. */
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
