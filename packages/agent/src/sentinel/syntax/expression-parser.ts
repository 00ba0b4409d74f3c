// SPDX-License-Identifier: MPL-2.0
// Parses Sentinel expressions, from `or` (lowest precedence) down to names and literals.

import type {
  ArithmeticOperator,
  ComparisonOperator,
  Expression,
  LogicalOperator,
  Quantifier,
  Statement,
} from './ast.ts';
import type { TokenCursor } from './cursor.ts';

const comparisons: Readonly<Record<string, ComparisonOperator>> = {
  '==': 'is',
  '!=': 'is not',
  '<': '<',
  '<=': '<=',
  '>': '>',
  '>=': '>=',
  in: 'in',
  contains: 'contains',
  matches: 'matches',
};

/** A recursive descent parser for Sentinel expressions. */
export class ExpressionParser {
  readonly #cursor: TokenCursor;
  readonly #block: () => readonly Statement[];

  /** `block`: reads the statements of a function, braces included */
  constructor(cursor: TokenCursor, block: () => readonly Statement[]) {
    this.#cursor = cursor;
    this.#block = block;
  }

  parse(): Expression {
    return this.#cursor.nested(() => this.#either());
  }

  #either(): Expression {
    return this.#logic(['or', 'xor'], () => this.#logic(['and'], () => this.#relation()));
  }

  #logic(operators: readonly LogicalOperator[], next: () => Expression): Expression {
    let left = next();
    for (;;) {
      const operator = operators.find((each) => this.#cursor.accept(each));
      if (operator === undefined) return left;
      const right = next();
      left = { kind: 'logic', operator, left, right, at: left.at, end: right.end };
    }
  }

  #relation(): Expression {
    let left = this.#alternative();
    for (;;) {
      const next = this.#compared(left);
      if (!next) return left;
      left = next;
    }
  }

  #compared(left: Expression): Expression | undefined {
    const cursor = this.#cursor;
    const place = (): { at: number; end: number } => ({ at: left.at, end: cursor.end });
    if (cursor.accept('is')) {
      const negated = cursor.accept('not');
      const what = cursor.accept('empty') ? 'empty' : cursor.isName('defined') ? 'defined' : undefined;
      if (what === 'defined') cursor.take();
      if (what) return { kind: 'test', what, negated, operand: left, ...place() };
      const right = this.#alternative();
      return { kind: 'comparison', operator: negated ? 'is not' : 'is', left, right, ...place() };
    }
    const negated = cursor.accept('not');
    const { token } = cursor;
    const operator = token.kind === 'sign' ? comparisons[token.text] : undefined;
    const canBeNegated = operator === 'in' || operator === 'contains' || operator === 'matches';
    if (negated && !canBeNegated)
      cursor.fail('"not" must be followed by in, contains or matches (or write "is not")');
    if (operator === undefined) return undefined;
    cursor.take();
    const right = this.#alternative();
    const named = negated && canBeNegated ? (`not ${operator}` as const) : operator;
    return { kind: 'comparison', operator: named, left, right, ...place() };
  }

  #alternative(): Expression {
    let left = this.#sum();
    while (this.#cursor.accept('else')) {
      const right = this.#sum();
      left = { kind: 'else', left, right, at: left.at, end: right.end };
    }
    return left;
  }

  #sum(): Expression {
    return this.#arithmetic(['+', '-'], () => this.#arithmetic(['*', '/', '%'], () => this.#unary()));
  }

  #arithmetic(operators: readonly ArithmeticOperator[], next: () => Expression): Expression {
    let left = next();
    for (;;) {
      const operator = operators.find((each) => this.#cursor.accept(each));
      if (operator === undefined) return left;
      const right = next();
      left = { kind: 'arithmetic', operator, left, right, at: left.at, end: right.end };
    }
  }

  #unary(): Expression {
    const at = this.#cursor.start;
    for (const operator of ['+', '-'] as const) {
      if (!this.#cursor.accept(operator)) continue;
      const operand = this.#cursor.nested(() => this.#unary());
      return { kind: 'sign', operator, operand, at, end: operand.end };
    }
    if (!this.#cursor.accept('not') && !this.#cursor.accept('!')) return this.#primary();
    const operand = this.#cursor.nested(() => this.#unary());
    return { kind: 'not', operand, at, end: operand.end };
  }

  #primary(): Expression {
    const cursor = this.#cursor;
    let of = this.#operand();
    for (;;) {
      const { at } = of;
      if (cursor.accept('.')) of = { kind: 'field', of, name: cursor.name('a dot'), at, end: cursor.end };
      else if (cursor.accept('(')) {
        const args = this.#list(')', 'a call');
        of = { kind: 'call', callee: of, args, at, end: cursor.end };
      } else if (cursor.accept('[')) of = this.#indexed(of);
      else return of;
    }
  }

  #indexed(of: Expression): Expression {
    const cursor = this.#cursor;
    const low = cursor.is(':') ? undefined : this.parse();
    if (cursor.accept(':')) {
      const high = cursor.is(']') ? undefined : this.parse();
      cursor.expect(']', 'a slice');
      return { kind: 'slice', of, low, high, at: of.at, end: cursor.end };
    }
    cursor.expect(']', 'an index');
    if (!low) return cursor.fail('an index needs a value');
    return { kind: 'index', of, index: low, at: of.at, end: cursor.end };
  }

  #operand(): Expression {
    const cursor = this.#cursor;
    const { token } = cursor;
    const at = token.start;
    if (token.kind === 'value') {
      cursor.take();
      return { kind: 'literal', value: token.value, at, end: token.end };
    }
    if (token.kind === 'name') {
      cursor.take();
      return { kind: 'name', name: token.text, at, end: token.end };
    }
    if (cursor.accept('(')) {
      const inner = this.parse();
      cursor.expect(')', 'this bracket');
      return { ...inner, at, end: cursor.end };
    }
    if (cursor.accept('[')) {
      const items = this.#list(']', 'a list');
      return { kind: 'list', items, at, end: cursor.end };
    }
    if (cursor.accept('{')) return this.#map(at);
    if (cursor.accept('func')) return this.function(at);
    if (cursor.accept('rule')) return this.#rule(at);
    const form = (['all', 'any', 'filter', 'map'] as const).find((each) => cursor.accept(each));
    return form ? this.#quantifier(form, at) : cursor.fail('expected a value');
  }

  /** Up to the closing bracket, which it takes. */
  #list(close: string, what: string): readonly Expression[] {
    const items: Expression[] = [];
    while (!this.#cursor.closes(close)) {
      items.push(this.parse());
      if (this.#cursor.accept(',')) continue;
      this.#cursor.expect(close, what);
      break;
    }
    return items;
  }

  #map(at: number): Expression {
    const cursor = this.#cursor;
    const pairs: (readonly [Expression, Expression])[] = [];
    while (!cursor.closes('}')) {
      const key = this.parse();
      cursor.expect(':', 'a key of a map');
      pairs.push([key, this.parse()]);
      if (cursor.accept(',')) continue;
      cursor.expect('}', 'a map');
      break;
    }
    return { kind: 'map', pairs, at, end: cursor.end };
  }

  /** Parses a function's parameters and body, after `func` and the optional name. */
  function(at: number): Extract<Expression, { kind: 'func' }> {
    const cursor = this.#cursor;
    cursor.expect('(', 'a function');
    const params: string[] = [];
    while (!cursor.closes(')')) {
      params.push(cursor.name('a function'));
      if (cursor.accept(',')) continue;
      cursor.expect(')', 'a function');
      break;
    }
    const body = this.#block();
    return { kind: 'func', params, body, at, end: cursor.end };
  }

  #rule(at: number): Expression {
    const when = this.#cursor.accept('when') ? this.parse() : undefined;
    const body = this.#braced('a rule');
    return { kind: 'rule', when, body, at, end: this.#cursor.end };
  }

  #quantifier(form: Quantifier, at: number): Expression {
    const over = this.parse();
    const names = this.names(`"${form}"`);
    const body = this.#braced(`"${form}"`);
    return { kind: 'quantifier', form, over, names, body, at, end: this.#cursor.end };
  }

  /** `as a` or `as a, b` */
  names(what: string): readonly [string] | readonly [string, string] {
    const cursor = this.#cursor;
    if (!cursor.accept('as')) cursor.fail(`${what} needs "as" and a name here`);
    const first = cursor.name('"as"');
    return cursor.accept(',') ? [first, cursor.name('"as"')] : [first];
  }

  #braced(what: string): Expression {
    const cursor = this.#cursor;
    cursor.expect('{', what);
    const body = this.parse();
    cursor.acceptStop();
    if (!cursor.accept('}')) cursor.fail(`${what} must contain one expression and then "}"`);
    return body;
  }
}
