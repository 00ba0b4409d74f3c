// SPDX-License-Identifier: MPL-2.0
// Executes Sentinel statements.

import { PolicyError } from '../policy-error.ts';
import type { Expression, Statement } from '../syntax/ast.ts';
import { valuesEqual } from '../value/equal.ts';
import { FunctionValue, ListValue, MapValue, sizeOf, typeOf, Undefined, type Value } from '../value/value.ts';
import { elementOf, setElement } from './access.ts';
import type { Evaluator } from './evaluator.ts';
import { iterationHint, iterationScope, pairsOf } from './iteration.ts';
import { arithmetic } from './operators.ts';
import { Rule, type Scope } from './scope.ts';

/** How a statement list ended: normally, or by `break`, `continue` or `return`. */
type Completion = 'done' | 'break' | 'continue' | { readonly returned: Value };

type Of<Kind extends Statement['kind']> = Extract<Statement, { kind: Kind }>;

/** Executes the statements of a Sentinel policy, using an `Evaluator` for their expressions. */
export class StatementRunner {
  readonly #on: Evaluator;

  constructor(on: Evaluator) {
    this.#on = on;
  }

  run(body: readonly Statement[], scope: Scope): Completion {
    for (const statement of body) {
      this.#on.budget.enter(statement.at);
      const ending = this.#one(statement, scope);
      this.#on.budget.leave();
      if (ending !== 'done') return ending;
    }
    return 'done';
  }

  #one(statement: Statement, scope: Scope): Completion {
    switch (statement.kind) {
      case 'break':
      case 'continue':
        return statement.kind;
      case 'return':
        return { returned: this.#on.evaluate(statement.value, scope) };
      case 'if':
        return this.run(
          this.#on.truth(statement.condition, scope) === true ? statement.then : statement.otherwise,
          scope,
        );
      case 'case':
        return this.#case(statement, scope);
      case 'for':
        return this.#for(statement, scope);
      case 'assign':
        this.#assign(statement, scope);
        return 'done';
      case 'function':
        this.#declare(statement, scope);
        return 'done';
      case 'expression':
        this.#on.evaluate(statement.value, scope);
        return 'done';
    }
  }

  #case(statement: Of<'case'>, scope: Scope): Completion {
    const subject = statement.subject ? this.#on.evaluate(statement.subject, scope) : true;
    const chosen = statement.branches.find(({ values }) =>
      values.some((value) => {
        this.#on.budget.charge(1, value.at);
        return valuesEqual(subject, this.#on.evaluate(value, scope), this.#on.at(value.at));
      }),
    );
    return this.run(chosen ? chosen.body : statement.otherwise, scope);
  }

  #for(statement: Of<'for'>, scope: Scope): Completion {
    const over = this.#on.evaluate(statement.over, scope);
    if (!(over instanceof ListValue) && !(over instanceof MapValue))
      throw new PolicyError(
        statement.over.at,
        `"for" can't iterate over ${typeOf(over)}${iterationHint(over)}`,
      );
    this.#on.budget.charge(sizeOf(over), statement.at);
    for (const [key, value] of pairsOf(over)) {
      const inner = iterationScope(scope, statement.names, { key, value, isMap: over instanceof MapValue });
      const ending = this.run(statement.body, inner);
      if (ending === 'break') break;
      if (typeof ending === 'object') return ending;
    }
    return 'done';
  }

  #declare({ name, value, at }: Of<'function'>, scope: Scope): void {
    if (scope.get(name) !== undefined)
      throw new PolicyError(at, `${JSON.stringify(name)} is already defined`);
    scope.declareConstant(name, new FunctionValue(value, scope));
  }

  #assign({ target, operator, value, at }: Of<'assign'>, scope: Scope): void {
    // Rules are evaluated lazily.
    const next =
      value.kind === 'rule' && !operator ? new Rule(value, scope) : this.#on.evaluate(value, scope);
    if (target.kind === 'index') this.#assignElement({ target, operator, at }, next, scope);
    if (target.kind !== 'name') return;
    const { name } = target;
    const sum = operator ? this.#combined(this.#on.evaluate(target, scope), operator, next, at) : next;
    if (!scope.set(name, sum)) throw new PolicyError(at, `${JSON.stringify(name)} can't be reassigned`);
  }

  /** Applies a compound assignment. `+=` extends a list in place, so other references see the change. */
  #combined(
    former: Value,
    operator: NonNullable<Of<'assign'>['operator']>,
    next: Value | Rule,
    at: number,
  ): Value {
    if (next instanceof Rule) throw new PolicyError(at, 'a rule cannot be used in a compound assignment');
    if (operator !== '+' || !(former instanceof ListValue) || !(next instanceof ListValue))
      return arithmetic(operator, former, next, this.#on.at(at));
    this.#on.budget.charge(next.items.length, at);
    this.#on.beforeMutation(former);
    for (const item of [...next.items]) former.items.push(item);
    return former;
  }

  #assignElement(
    {
      target,
      operator,
      at,
    }: { target: Extract<Expression, { kind: 'index' }> } & Pick<Of<'assign'>, 'operator' | 'at'>,
    next: Value | Rule,
    scope: Scope,
  ): void {
    if (next instanceof Rule) throw new PolicyError(at, 'a rule must be assigned to a name');
    const of = this.#on.evaluate(target.of, scope);
    const index = this.#on.evaluate(target.index, scope);
    const value = operator ? this.#combined(elementOf(of, index, this.#on.at(at)), operator, next, at) : next;
    if (of instanceof Undefined)
      throw new PolicyError(target.of.at, 'cannot set an element of an undefined value');
    if (of instanceof ListValue || of instanceof MapValue) this.#on.beforeMutation(of);
    setElement(of, index, value, this.#on.at(at));
  }
}
