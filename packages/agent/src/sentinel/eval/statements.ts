// SPDX-License-Identifier: MPL-2.0
// Statements, one after another.

import { PolicyFault } from '../fault.ts';
import type { Expression, Statement } from '../syntax/ast.ts';
import { equal } from '../value/equal.ts';
import { FunctionValue, ListValue, MapValue, sizeOf, typeOf, Undefined, type Value } from '../value/value.ts';
import { elementOf, setElement } from './access.ts';
import type { Evaluator } from './evaluator.ts';
import { hintFor, iterationScope, pairsOf } from './iteration.ts';
import { arithmetic } from './operators.ts';
import { Rule, type Scope } from './scope.ts';

/** How a list of statements ended; a value: by `return`. */
export type Ending = 'done' | 'break' | 'continue' | { readonly returned: Value };

type Of<Kind extends Statement['kind']> = Extract<Statement, { kind: Kind }>;

export class Statements {
  readonly #on: Evaluator;

  constructor(on: Evaluator) {
    this.#on = on;
  }

  run(body: readonly Statement[], scope: Scope): Ending {
    for (const statement of body) {
      this.#on.budget.enter(statement.at);
      const ending = this.#one(statement, scope);
      this.#on.budget.leave();
      if (ending !== 'done') return ending;
    }
    return 'done';
  }

  #one(statement: Statement, scope: Scope): Ending {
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

  #case(statement: Of<'case'>, scope: Scope): Ending {
    const subject = statement.subject ? this.#on.evaluate(statement.subject, scope) : true;
    const chosen = statement.branches.find(({ values }) =>
      values.some((value) => {
        this.#on.budget.charge(1, value.at);
        return equal(subject, this.#on.evaluate(value, scope), this.#on.at(value.at));
      }),
    );
    return this.run(chosen ? chosen.body : statement.otherwise, scope);
  }

  #for(statement: Of<'for'>, scope: Scope): Ending {
    const over = this.#on.evaluate(statement.over, scope);
    if (!(over instanceof ListValue) && !(over instanceof MapValue))
      throw new PolicyFault(statement.over.at, `"for" can't go through ${typeOf(over)}${hintFor(over)}`);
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
    if (scope.get(name) !== undefined) throw new PolicyFault(at, `${JSON.stringify(name)} is a name already`);
    scope.fix(name, new FunctionValue(value, scope));
  }

  #assign({ target, operator, value, at }: Of<'assign'>, scope: Scope): void {
    // a rule is worked out when somebody asks for it
    const next =
      value.kind === 'rule' && !operator ? new Rule(value, scope) : this.#on.evaluate(value, scope);
    if (target.kind === 'index') this.#assignElement({ target, operator, at }, next, scope);
    if (target.kind !== 'name') return;
    const { name } = target;
    const sum = operator ? this.#combined(this.#on.evaluate(target, scope), operator, next, at) : next;
    if (!scope.set(name, sum)) throw new PolicyFault(at, `${JSON.stringify(name)} can't be set again`);
  }

  /** A list grows in place: whoever else holds it sees that. */
  #combined(
    former: Value,
    operator: NonNullable<Of<'assign'>['operator']>,
    next: Value | Rule,
    at: number,
  ): Value {
    if (next instanceof Rule) throw new PolicyFault(at, 'a rule is no number');
    if (operator !== '+' || !(former instanceof ListValue) || !(next instanceof ListValue))
      return arithmetic(operator, former, next, this.#on.at(at));
    this.#on.budget.charge(next.items.length, at);
    this.#on.changing(former);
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
    if (next instanceof Rule) throw new PolicyFault(at, 'a rule needs a name of its own');
    const of = this.#on.evaluate(target.of, scope);
    const index = this.#on.evaluate(target.index, scope);
    const value = operator ? this.#combined(elementOf(of, index, this.#on.at(at)), operator, next, at) : next;
    if (of instanceof Undefined)
      throw new PolicyFault(target.of.at, 'there is nothing here whose element could be set');
    if (of instanceof ListValue || of instanceof MapValue) this.#on.changing(of);
    setElement(of, index, value, this.#on.at(at));
  }
}
