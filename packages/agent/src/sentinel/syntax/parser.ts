// SPDX-License-Identifier: MPL-2.0
// Parses a whole policy: imports, parameters and statements.

import { maxPolicyBytes } from '../limits.ts';
import { PolicyError } from '../policy-error.ts';
import type {
  ArithmeticOperator,
  CaseBranch,
  Expression,
  ImportDeclaration,
  ParameterDeclaration,
  PolicyTree,
  Statement,
} from './ast.ts';
import { TokenCursor } from './cursor.ts';
import { ExpressionParser } from './expression-parser.ts';
import { tokenize } from './scanner.ts';

/** Parses the source of a Sentinel policy. @throws PolicyError at the first syntax error */
export function parsePolicy(text: string): PolicyTree {
  if (Buffer.byteLength(text) > maxPolicyBytes)
    throw new PolicyError(0, `the policy is larger than ${maxPolicyBytes} bytes`);
  return new Parser(new TokenCursor(tokenize(text))).policy();
}

class Parser {
  readonly #cursor: TokenCursor;
  readonly #expressions: ExpressionParser;
  /** The number of enclosing loops and functions. */
  #loops = 0;
  #functions = 0;

  constructor(cursor: TokenCursor) {
    this.#cursor = cursor;
    this.#expressions = new ExpressionParser(cursor, () => this.#functionBody());
  }

  policy(): PolicyTree {
    const imports: ImportDeclaration[] = [];
    const params: ParameterDeclaration[] = [];
    const body: Statement[] = [];
    while (this.#cursor.token.kind !== 'end') {
      if (this.#cursor.acceptStop()) continue;
      const at = this.#cursor.start;
      if (this.#cursor.accept('import')) {
        if (params.length + body.length > 0) throw new PolicyError(at, 'imports must come first');
        imports.push(this.#import(at));
      } else if (this.#cursor.accept('param')) {
        if (body.length > 0) throw new PolicyError(at, 'parameters must come before statements');
        params.push(this.#parameter(at));
      } else body.push(this.#statement());
      this.#endOfStatement();
    }
    return { imports, params, body };
  }

  #endOfStatement(): void {
    const { token } = this.#cursor;
    if (token.kind === 'end' || this.#cursor.is('}') || this.#cursor.acceptStop()) return;
    this.#cursor.fail('the statement ends here: begin a new line or write ";"');
  }

  #import(at: number): ImportDeclaration {
    const { token } = this.#cursor;
    if (token.kind !== 'value' || typeof token.value !== 'string')
      return this.#cursor.fail('"import" needs a name in quotes');
    this.#cursor.take();
    const path = token.value;
    if (this.#cursor.accept('as'))
      return { path, name: this.#cursor.name('"as"'), at, end: this.#cursor.end };
    if (!/^[\p{L}_][\p{L}\p{Nd}_]*$/u.test(path))
      throw new PolicyError(token.start, `this import needs an alias: import ${token.text} as name`);
    return { path, name: path, at, end: this.#cursor.end };
  }

  #parameter(at: number): ParameterDeclaration {
    const name = this.#cursor.name('"param"');
    const fallback = this.#cursor.accept('default') ? this.#expressions.parse() : undefined;
    return { name, fallback, at, end: this.#cursor.end };
  }

  #block(): readonly Statement[] {
    this.#cursor.expect('{', 'this');
    const body = this.#statementsUntil(() => this.#cursor.is('}'));
    this.#cursor.expect('}', 'this block');
    return body;
  }

  #statementsUntil(isEnd: () => boolean): readonly Statement[] {
    return this.#cursor.nested(() => {
      const body: Statement[] = [];
      while (!isEnd()) {
        if (this.#cursor.acceptStop()) continue;
        if (this.#cursor.token.kind === 'end') this.#cursor.fail('this block needs "}"');
        body.push(this.#statement());
        this.#endOfStatement();
      }
      return body;
    });
  }

  #functionBody(): readonly Statement[] {
    const loops = this.#loops;
    this.#loops = 0;
    this.#functions += 1;
    const body = this.#block();
    this.#functions -= 1;
    this.#loops = loops;
    return body;
  }

  #statement(): Statement {
    const cursor = this.#cursor;
    const at = cursor.start;
    const place = (): { at: number; end: number } => ({ at, end: cursor.end });
    if (cursor.accept('if')) return this.#if(at);
    if (cursor.accept('case')) return this.#case(at);
    if (cursor.accept('for')) return this.#for(at);
    if (cursor.is('func') && !cursor.is('(', 1)) {
      cursor.take();
      return {
        kind: 'function',
        name: cursor.name('"func"'),
        value: this.#expressions.function(at),
        ...place(),
      };
    }
    for (const kind of ['break', 'continue'] as const) {
      if (!cursor.accept(kind)) continue;
      if (this.#loops === 0) throw new PolicyError(at, `"${kind}" is outside of a loop`);
      return { kind, ...place() };
    }
    if (cursor.accept('return')) {
      if (this.#functions === 0) throw new PolicyError(at, '"return" is outside of a function');
      return { kind: 'return', value: this.#expressions.parse(), ...place() };
    }
    return this.#assignment(this.#expressions.parse());
  }

  #assignment(target: Expression): Statement {
    const cursor = this.#cursor;
    const { at } = target;
    if (cursor.accept('=')) return this.#assign(target, undefined);
    for (const operator of ['+', '-', '*', '/', '%'] as const)
      if (cursor.accept(`${operator}=`)) return this.#assign(target, operator);
    return { kind: 'expression', value: target, at, end: cursor.end };
  }

  #assign(target: Expression, operator: ArithmeticOperator | undefined): Statement {
    if (target.kind === 'field')
      throw new PolicyError(target.at, `a field can't be set: write ["${target.name}"] = …`);
    if (target.kind !== 'name' && target.kind !== 'index')
      throw new PolicyError(target.at, 'only a name, or an element of a list or map, can be set');
    const value = this.#expressions.parse();
    return { kind: 'assign', target, operator, value, at: target.at, end: this.#cursor.end };
  }

  #if(at: number): Statement {
    const condition = this.#expressions.parse();
    const then = this.#block();
    let otherwise: readonly Statement[] = [];
    if (this.#cursor.accept('else')) {
      const next = this.#cursor.start;
      otherwise = this.#cursor.accept('if') ? [this.#cursor.nested(() => this.#if(next))] : this.#block();
    }
    return { kind: 'if', condition, then, otherwise, at, end: this.#cursor.end };
  }

  #case(at: number): Statement {
    const cursor = this.#cursor;
    const subject = cursor.is('{') ? undefined : this.#expressions.parse();
    cursor.expect('{', '"case"');
    const branches: CaseBranch[] = [];
    let otherwise: readonly Statement[] = [];
    const isEnd = (): boolean => cursor.is('when') || cursor.is('else') || cursor.is('}');
    while (!cursor.accept('}')) {
      if (cursor.acceptStop()) continue;
      if (cursor.accept('else')) {
        cursor.expect(':', '"else"');
        otherwise = this.#statementsUntil(() => cursor.is('}'));
        continue;
      }
      if (!cursor.accept('when')) cursor.fail('"case" expects "when", "else" and then "}"');
      const values = [this.#expressions.parse()];
      while (cursor.accept(',')) values.push(this.#expressions.parse());
      cursor.expect(':', '"when"');
      branches.push({ values, body: this.#statementsUntil(isEnd) });
    }
    return { kind: 'case', subject, branches, otherwise, at, end: cursor.end };
  }

  #for(at: number): Statement {
    const over = this.#expressions.parse();
    const names = this.#expressions.names('"for"');
    this.#loops += 1;
    const body = this.#block();
    this.#loops -= 1;
    return { kind: 'for', over, names, body, at, end: this.#cursor.end };
  }
}
