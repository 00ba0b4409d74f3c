// SPDX-License-Identifier: MPL-2.0
// The Sentinel interpreter: evaluates expressions, rules and function calls.

import { PolicyError } from '../policy-error.ts';
import type { Expression } from '../syntax/ast.ts';
import { mapFrom } from '../value/json.ts';
import {
  type CallContext,
  FunctionValue,
  int64,
  isNumber,
  ListValue,
  MapValue,
  NativeFunction,
  stringSteps,
  typeOf,
  Undefined,
  type Value,
} from '../value/value.ts';
import { elementOf, fieldOf, sliceOf } from './access.ts';
import { RunBudget } from './budget.ts';
import type { Evaluator } from './evaluator.ts';
import { OperatorContext, type RegexCache } from './operator-context.ts';
import { arithmetic, compare } from './operators.ts';
import { evaluateQuantifier } from './quantifier.ts';
import { Rule, Scope } from './scope.ts';
import { StatementRunner } from './statements.ts';
import type { Tracer } from './tracer.ts';

type Of<Kind extends Expression['kind']> = Extract<Expression, { kind: Kind }>;

/** A tree-walking interpreter for one run of a Sentinel policy. */
export class Interpreter implements Evaluator {
  readonly budget = new RunBudget();
  readonly #tracer: Tracer | undefined;
  readonly #statements = new StatementRunner(this);
  /** For each collection that the policy mutated, a function that restores it. */
  readonly #changed = new Map<ListValue | MapValue, () => void>();
  readonly #operatorContext: OperatorContext;

  /** @param patterns the policy's cache of compiled regular expressions, which outlives the run */
  constructor(patterns: RegexCache, tracer?: Tracer) {
    this.#tracer = tracer;
    this.#operatorContext = new OperatorContext(this.budget, patterns);
  }

  get statements(): StatementRunner {
    return this.#statements;
  }

  /** Undoes all mutations, because input values are shared between policies. */
  restore(): void {
    for (const undo of this.#changed.values()) undo();
    this.#changed.clear();
  }

  beforeMutation(collection: ListValue | MapValue): void {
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
    // Literals and names are half of all nodes, so their parent expression pays for them.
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

  at(offset: number): OperatorContext {
    this.#operatorContext.offset = offset;
    return this.#operatorContext;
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
        return evaluateQuantifier(expression, scope, this);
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

  /** Evaluates the expressions that construct a new value. */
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
    for (const [key] of entries) this.budget.charge(stringSteps(key), at);
    return mapFrom(entries) ?? this.at(at).fail('a map key must be a string, a number or a bool');
  }

  #name({ name, at }: Of<'name'>, scope: Scope): Value {
    if (name === 'undefined') return new Undefined(at);
    const found = scope.get(name);
    if (found === undefined) throw new PolicyError(at, `${JSON.stringify(name)} is not defined`);
    return found instanceof Rule ? this.force(found, name, at) : found;
  }

  /** Evaluates a rule on first use and returns its memoized value. `name` labels it in the trace. */
  force(rule: Rule, name: string | undefined, at: number): Value {
    if (rule.state === 'done') return rule.value;
    if (rule.state === 'busy') throw new PolicyError(at, 'this rule depends on itself');
    rule.state = 'busy';
    const work = (): Value => this.#ruleValue(rule);
    rule.value = this.#tracer ? this.#tracer.rule(name, rule.code, work) : work();
    rule.state = 'done';
    return rule.value;
  }

  #ruleValue({ code, scope }: Rule): Value {
    const applies = code.when ? this.truth(code.when, scope) : true;
    // A rule whose `when` condition is undefined does not pass.
    if (applies instanceof Undefined) return applies;
    return applies ? this.evaluate(code.body, scope) : true;
  }

  #comparison(expression: Of<'comparison'>, scope: Scope): Value {
    const left = this.evaluate(expression.left, scope);
    const right = this.evaluate(expression.right, scope);
    this.#tracer?.operands(expression, left, right);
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
    throw new PolicyError(at, `"is empty" applies to strings, lists and maps, not to ${typeOf(value)}`);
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
    if (!(callee instanceof FunctionValue)) throw new PolicyError(at, `${typeOf(callee)} can't be called`);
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

  #caller(at: number): CallContext {
    return {
      at,
      charge: (steps) => this.budget.charge(steps, at),
      call: (callee, args) => {
        this.budget.charge(1, at);
        return this.call(callee, args, at);
      },
      beforeMutation: (collection) => this.beforeMutation(collection),
      print: (values) => this.budget.print(values, at),
      fail: (message) => {
        throw new PolicyError(at, message);
      },
    };
  }
}

function signed(operator: '+' | '-', value: Value, on: OperatorContext): Value {
  if (value instanceof Undefined) return value;
  if (!isNumber(value)) return on.fail(`"${operator}" can't be applied to ${typeOf(value)}`);
  if (operator === '+') return value;
  return typeof value === 'bigint' ? int64(-value) : -value;
}

function wrongCount(
  name: string,
  count: number,
  [least, most]: readonly [number, number],
  at: number,
): PolicyError {
  const wanted = least === most ? String(least) : `${least} to ${most}`;
  return new PolicyError(at, `${name} takes ${wanted} arguments, not ${count}`);
}
