// SPDX-License-Identifier: MPL-2.0
// Expressions, and what they call.

import { PolicyFault } from '../fault.ts';
import type { Expression } from '../syntax/ast.ts';
import { mapFrom } from '../value/json.ts';
import {
  type Caller,
  FunctionValue,
  int64,
  isNumber,
  ListValue,
  MapValue,
  NativeFunction,
  textSteps,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';
import { elementOf, fieldOf, sliceOf } from './access.ts';
import { Budget } from './budget.ts';
import type { Evaluator } from './evaluator.ts';
import { Operating, type Patterns } from './operating.ts';
import { arithmetic, compare } from './operators.ts';
import { quantified } from './quantifier.ts';
import { Rule, Scope } from './scope.ts';
import { Statements } from './statements.ts';
import type { Tracer } from './tracer.ts';

type Of<Kind extends Expression['kind']> = Extract<Expression, { kind: Kind }>;

export class Machine implements Evaluator {
  readonly budget = new Budget();
  readonly #tracer: Tracer | undefined;
  readonly #statements = new Statements(this);
  /** what was given to the policy and changed by it, as it was */
  readonly #changed = new Map<ListValue | MapValue, () => void>();
  readonly #operating: Operating;

  /** `patterns`: kept from run to run */
  constructor(patterns: Patterns, tracer?: Tracer) {
    this.#tracer = tracer;
    this.#operating = new Operating(this.budget, patterns);
  }

  get statements(): Statements {
    return this.#statements;
  }

  /** Values may be shared between policies: each begins with what was given. */
  restore(): void {
    for (const undo of this.#changed.values()) undo();
    this.#changed.clear();
  }

  changing(collection: ListValue | MapValue): void {
    if (this.#changed.has(collection)) return;
    if (collection instanceof ListValue) {
      const { items } = collection;
      collection.items = [...items];
      this.#changed.set(collection, () => {
        collection.items = items;
      });
      return;
    }
    const { entries } = collection;
    collection.entries = new Map(entries);
    this.#changed.set(collection, () => {
      collection.entries = entries;
    });
  }

  evaluate(expression: Expression, scope: Scope): Value {
    // half of all there is; whatever they stand in pays for them
    if (expression.kind === 'literal') return expression.value;
    if (expression.kind === 'name') return this.#name(expression, scope);
    this.budget.enter(expression.at);
    const value = this.#tracer
      ? this.#tracer.watch(expression, () => this.#evaluate(expression, scope))
      : this.#evaluate(expression, scope);
    this.budget.leave();
    return value;
  }

  truth(expression: Expression, scope: Scope): boolean | Undefined {
    const value = this.evaluate(expression, scope);
    return typeof value === 'boolean' || value instanceof Undefined ? value : new Undefined(expression.at);
  }

  at(offset: number): Operating {
    this.#operating.offset = offset;
    return this.#operating;
  }

  #evaluate(expression: Exclude<Expression, { kind: 'literal' | 'name' }>, scope: Scope): Value {
    switch (expression.kind) {
      case 'field':
        return fieldOf(this.evaluate(expression.of, scope), expression.name, this.at(expression.at));
      case 'comparison':
        return this.#comparison(expression, scope);
      case 'logic':
        return this.#logic(expression, scope);
      case 'quantifier':
        return quantified(expression, scope, this);
      case 'call':
        return this.#call(expression, scope);
      case 'else': {
        const left = this.evaluate(expression.left, scope);
        return left instanceof Undefined ? this.evaluate(expression.right, scope) : left;
      }
      case 'not':
        return this.#not(expression, scope);
      case 'test':
        return this.#test(expression, scope);
      default:
        return this.#made(expression, scope);
    }
  }

  /** What makes a new value of others. */
  #made(
    expression: Of<'index' | 'slice' | 'arithmetic' | 'sign' | 'list' | 'map' | 'func' | 'rule'>,
    scope: Scope,
  ): Value {
    const { at } = expression;
    const value = (of: Expression): Value => this.evaluate(of, scope);
    switch (expression.kind) {
      case 'index':
        return elementOf(value(expression.of), value(expression.index), this.at(at));
      case 'slice': {
        const { of, low, high } = expression;
        return sliceOf(value(of), low && value(low), high && value(high), this.at(at));
      }
      case 'arithmetic':
        return arithmetic(expression.operator, value(expression.left), value(expression.right), this.at(at));
      case 'sign':
        return signed(expression.operator, value(expression.operand), this.at(at));
      case 'list':
        this.budget.charge(expression.items.length, at);
        return new ListValue(expression.items.map(value));
      case 'map':
        return this.#map(expression, scope);
      case 'func':
        return new FunctionValue(expression, scope);
      case 'rule':
        return this.force(new Rule(expression, scope), undefined, at);
    }
  }

  #map({ pairs, at }: Of<'map'>, scope: Scope): Value {
    this.budget.charge(1 + pairs.length, at);
    const entries = pairs.map(
      ([key, item]) => [this.evaluate(key, scope), this.evaluate(item, scope)] as const,
    );
    for (const [key] of entries) this.budget.charge(textSteps(key), at);
    return mapFrom(entries) ?? this.at(at).fail('a key is a text, a number or a bool');
  }

  #name({ name, at }: Of<'name'>, scope: Scope): Value {
    if (name === 'undefined') return new Undefined(at);
    const found = scope.get(name);
    if (found === undefined) throw new PolicyFault(at, `there is no ${JSON.stringify(name)} here`);
    return found instanceof Rule ? this.force(found, name, at) : found;
  }

  /** The value of a rule. `name`: by which it was asked for first. */
  force(rule: Rule, name: string | undefined, at: number): Value {
    if (rule.state === 'done') return rule.value;
    if (rule.state === 'busy') throw new PolicyFault(at, 'this rule needs its own value');
    rule.state = 'busy';
    const work = (): Value => this.#ruleValue(rule);
    rule.value = this.#tracer ? this.#tracer.rule(name, rule.code, work) : work();
    rule.state = 'done';
    return rule.value;
  }

  #ruleValue({ code, scope }: Rule): Value {
    const applies = code.when ? this.truth(code.when, scope) : true;
    // when nobody can say whether it applies, it does not pass
    if (applies instanceof Undefined) return applies;
    return applies ? this.evaluate(code.body, scope) : true;
  }

  #comparison(expression: Of<'comparison'>, scope: Scope): Value {
    const left = this.evaluate(expression.left, scope);
    const right = this.evaluate(expression.right, scope);
    this.#tracer?.saw(expression, left, right);
    return compare(expression.operator, left, right, this.at(expression.at));
  }

  #logic({ operator, left, right }: Of<'logic'>, scope: Scope): Value {
    const first = this.truth(left, scope);
    if (operator === 'and') return first === true ? this.truth(right, scope) : first;
    if (operator === 'or') {
      if (first === true) return true;
      const second = this.truth(right, scope);
      return first instanceof Undefined && second !== true ? first : second;
    }
    const second = this.truth(right, scope);
    if (first instanceof Undefined) return first;
    return second instanceof Undefined ? second : first !== second;
  }

  #not({ operand }: Of<'not'>, scope: Scope): Value {
    const value = this.truth(operand, scope);
    return value instanceof Undefined ? value : !value;
  }

  #test({ what, negated, operand, at }: Of<'test'>, scope: Scope): Value {
    const value = this.evaluate(operand, scope);
    if (what === 'defined') return !(value instanceof Undefined) !== negated;
    if (value instanceof Undefined) return value;
    if (typeof value === 'string') return (value === '') !== negated;
    if (value instanceof ListValue) return (value.items.length === 0) !== negated;
    if (value instanceof MapValue) return (value.entries.size === 0) !== negated;
    throw new PolicyFault(at, `"is empty" is for texts, lists and maps, not for ${typeOf(value)}`);
  }

  #call({ callee, args, at }: Of<'call'>, scope: Scope): Value {
    this.budget.charge(args.length, at);
    const called = this.evaluate(callee, scope);
    return this.call(
      called,
      args.map((argument) => this.evaluate(argument, scope)),
      at,
    );
  }

  call(callee: Value, args: readonly Value[], at: number): Value {
    if (callee instanceof Undefined) return callee;
    if (callee instanceof NativeFunction) {
      const [least, most] = callee.arity;
      if (args.length < least || args.length > most)
        throw wrongCount(callee.name, args.length, callee.arity, at);
      return callee.run(args, this.#caller(at));
    }
    if (!(callee instanceof FunctionValue)) throw new PolicyFault(at, `${typeOf(callee)} can't be called`);
    const { params, body } = callee.code;
    if (args.length !== params.length)
      throw wrongCount('this function', args.length, [params.length, params.length], at);
    const scope = new Scope(callee.scope as Scope);
    for (const [i, name] of params.entries()) scope.declare(name, args[i] ?? null);
    this.budget.enterCall(at);
    const ending = this.#statements.run(body, scope);
    this.budget.leaveCall();
    return typeof ending === 'object' ? ending.returned : new Undefined(at);
  }

  #caller(at: number): Caller {
    return {
      at,
      charge: (steps) => this.budget.charge(steps, at),
      call: (callee, args) => {
        this.budget.charge(1, at);
        return this.call(callee, args, at);
      },
      changing: (collection) => this.changing(collection),
      print: (values) => this.budget.print(values, at),
      fail: (message) => {
        throw new PolicyFault(at, message);
      },
    };
  }
}

function signed(operator: '+' | '-', value: Value, on: Operating): Value {
  if (value instanceof Undefined) return value;
  if (!isNumber(value)) return on.fail(`"${operator}" can't stand before ${typeOf(value)}`);
  if (operator === '+') return value;
  return typeof value === 'bigint' ? int64(-value) : -value;
}

function wrongCount(
  name: string,
  count: number,
  [least, most]: readonly [number, number],
  at: number,
): PolicyFault {
  const wanted = least === most ? String(least) : `${least} to ${most}`;
  return new PolicyFault(at, `${name} takes ${wanted} arguments, not ${count}`);
}
