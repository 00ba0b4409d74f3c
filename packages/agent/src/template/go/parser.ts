// SPDX-License-Identifier: MPL-2.0
// From tokens to a tree, by the grammar of Go's text/template. Stops at the first error.

import { maxTemplateDepth, maxTemplateLength } from '../values/limits.ts';
import { type Delimiters, Lexer, type Token } from './lexer.ts';
import { characterCode, parseNumber, unquote } from './literal.ts';
import type { Branch, Command, Operand, Pipeline, TemplateNode, TemplateTree } from './node.ts';
import { TemplateError } from './template-error.ts';

/** Options for parsing a Go template. */
export interface ParseOptions {
  /** The template's name in error messages. */
  readonly name: string;
  /** functions that may be called, beside the built-in ones */
  readonly functions: ReadonlySet<string>;
  readonly delimiters?: Delimiters;
}

/** Parses the source of a Go template. @throws TemplateError at the first syntax error */
export function parseTree(text: string, options: ParseOptions): TemplateTree {
  if (text.length > maxTemplateLength) {
    const at = { name: options.name, text: '', offset: 0 };
    throw new TemplateError(at, `the template is longer than ${maxTemplateLength} characters`);
  }
  return new Parser(text, options).tree();
}

/** A parsed list of nodes, and the token that terminated it. */
interface Ended {
  readonly nodes: readonly TemplateNode[];
  readonly by: 'end' | 'else' | 'text';
}

class Parser {
  readonly #text: string;
  readonly #options: ParseOptions;
  readonly #tokens: readonly Token[];
  #next = 0;
  #depth = 0;
  #loops = 0;
  #variables: string[] = ['$'];
  readonly #defined = new Map<string, readonly TemplateNode[]>();

  constructor(text: string, options: ParseOptions) {
    this.#text = text;
    this.#options = options;
    this.#tokens = new Lexer(options.name, text, options.delimiters).tokens();
  }

  tree(): TemplateTree {
    const { nodes, by } = this.#list();
    if (by !== 'text') throw this.#error(this.#last(), `unexpected {{${by}}}`);
    return { name: this.#options.name, text: this.#text, body: nodes, defined: this.#defined };
  }

  #peek(): Token {
    return this.#tokens[this.#next] ?? { kind: 'end', text: '', offset: this.#text.length };
  }

  #last(): Token {
    return this.#tokens[Math.max(0, this.#next - 1)] ?? this.#peek();
  }

  #take(): Token {
    const token = this.#peek();
    this.#next += 1;
    return token;
  }

  #skipSpace(): Token {
    while (this.#peek().kind === 'space') this.#next += 1;
    return this.#peek();
  }

  #takeWord(): Token {
    this.#skipSpace();
    return this.#take();
  }

  #error(token: Pick<Token, 'offset'>, reason: string): TemplateError {
    return new TemplateError({ name: this.#options.name, text: this.#text, offset: token.offset }, reason);
  }

  #unexpected(token: Token, where: string): TemplateError {
    const what = token.kind === 'end' ? 'end of the template' : JSON.stringify(token.text);
    return this.#error(token, `unexpected ${what} in ${where}`);
  }

  #deeper<T>(token: Pick<Token, 'offset'>, work: () => T): T {
    this.#depth += 1;
    if (this.#depth > maxTemplateDepth)
      throw this.#error(token, `more than ${maxTemplateDepth} levels of nesting`);
    const result = work();
    this.#depth -= 1;
    return result;
  }

  /** Nodes up to `{{end}}`, `{{else` or the end of the text. */
  #list(): Ended {
    const nodes: TemplateNode[] = [];
    for (;;) {
      const token = this.#take();
      if (token.kind === 'end') return { nodes, by: 'text' };
      if (token.kind === 'text') {
        nodes.push({ kind: 'text', text: token.text, offset: token.offset });
        continue;
      }
      const word = this.#skipSpace();
      if (word.kind === 'identifier' && (word.text === 'end' || word.text === 'else')) {
        this.#next += 1;
        if (word.text === 'end') this.#close('end');
        return { nodes, by: word.text };
      }
      const node = this.#action();
      if (node) nodes.push(node);
    }
  }

  #close(where: string): void {
    const token = this.#takeWord();
    if (token.kind !== 'close') throw this.#unexpected(token, where);
  }

  /** After the opening braces. */
  #action(): TemplateNode | undefined {
    const token = this.#peek();
    const word = token.kind === 'identifier' ? token.text : '';
    switch (word) {
      case 'if':
      case 'with':
      case 'range':
        this.#next += 1;
        return this.#deeper(token, () => this.#branch(word, token.offset));
      case 'define':
        this.#next += 1;
        this.#define(token);
        return undefined;
      case 'block':
        this.#next += 1;
        return this.#deeper(token, () => this.#block(token));
      case 'template':
        this.#next += 1;
        return this.#call(token);
      case 'break':
      case 'continue':
        this.#next += 1;
        this.#close(word);
        if (this.#loops === 0) throw this.#error(token, `{{${word}}} outside {{range}}`);
        return { kind: word, offset: token.offset };
      default:
        return { kind: 'action', pipe: this.#pipe('command', 'close'), offset: token.offset };
    }
  }

  #branch(kind: Branch['kind'], offset: number): Branch {
    const scope = this.#variables.length;
    const pipe = this.#pipe(kind, 'close');
    if (kind === 'range') this.#loops += 1;
    const first = this.#list();
    if (kind === 'range') this.#loops -= 1;
    if (first.by === 'text')
      throw this.#error(this.#peek(), `unexpected end of the template: {{${kind}}} has no {{end}}`);
    const otherwise = first.by === 'else' ? this.#else(kind) : [];
    this.#variables.length = scope;
    return { kind, pipe, body: first.nodes, otherwise, offset };
  }

  /** After `{{else`: the rest of it, its list and its end. `{{else if}}` and `{{else with}}` share one end. */
  #else(kind: Branch['kind']): readonly TemplateNode[] {
    const token = this.#skipSpace();
    if (token.kind === 'identifier' && token.text === kind && kind !== 'range') {
      this.#next += 1;
      return [this.#deeper(token, () => this.#branch(kind, token.offset))];
    }
    this.#close('else');
    const { nodes, by } = this.#list();
    if (by === 'end') return nodes;
    const wrong = by === 'else' ? 'expected end; found {{else}}' : `{{${kind}}} has no {{end}}`;
    throw this.#error(this.#last(), wrong);
  }

  #name(where: string): string {
    const token = this.#takeWord();
    const name = token.kind === 'string' ? unquote(token.text) : undefined;
    if (name === undefined) throw this.#unexpected(token, `${where} clause`);
    return name;
  }

  #define(at: Token): void {
    if (this.#depth > 0) throw this.#error(at, 'unexpected {{define}} inside another block');
    const name = this.#name('define');
    this.#close('define clause');
    this.#body(name, at);
  }

  /** The list of a named template: it sees no variables but its own. */
  #body(name: string, at: Token): void {
    const outer = { variables: this.#variables, loops: this.#loops };
    this.#variables = ['$'];
    this.#loops = 0;
    const { nodes, by } = this.#deeper(at, () => this.#list());
    if (by !== 'end')
      throw this.#error(
        this.#last(),
        `unexpected ${by === 'text' ? 'end of the template' : '{{else}}'} in ${JSON.stringify(name)}`,
      );
    this.#variables = outer.variables;
    this.#loops = outer.loops;
    const known = this.#defined.get(name);
    const isEmpty = (of: readonly TemplateNode[]): boolean =>
      of.every((node) => node.kind === 'text' && node.text.trim() === '');
    if (known !== undefined && !isEmpty(known) && !isEmpty(nodes))
      throw this.#error(at, `template ${JSON.stringify(name)} is defined twice`);
    if (known === undefined || !isEmpty(nodes)) this.#defined.set(name, nodes);
  }

  #block(at: Token): TemplateNode {
    const name = this.#name('block');
    const pipe = this.#pipe('block clause', 'close');
    this.#body(name, at);
    return { kind: 'template', name, pipe, offset: at.offset };
  }

  #call(at: Token): TemplateNode {
    const name = this.#name('template');
    if (this.#skipSpace().kind === 'close') {
      this.#next += 1;
      return { kind: 'template', name, pipe: undefined, offset: at.offset };
    }
    return { kind: 'template', name, pipe: this.#pipe('template clause', 'close'), offset: at.offset };
  }

  #pipe(where: string, until: 'close' | ')'): Pipeline {
    const { offset } = this.#skipSpace();
    const { variables, assigns } = this.#declaration(where);
    const commands: Command[] = [];
    for (;;) {
      const token = this.#skipSpace();
      const ended = token.kind === 'close' ? 'close' : token.kind === 'sign' ? token.text : '';
      if (ended === until) {
        this.#next += 1;
        this.#check({ commands, where, token });
        return { variables, assigns, commands, offset };
      }
      if (token.kind === 'end') throw this.#error(token, `unclosed action in ${where}`);
      commands.push(this.#command(where));
    }
  }

  #check(of: { readonly commands: readonly Command[]; readonly where: string; readonly token: Token }): void {
    if (of.commands.length === 0) throw this.#error(of.token, `missing value for ${of.where}`);
    for (const command of of.commands.slice(1)) {
      const [first] = command.args;
      if (first && ['bool', 'dot', 'nil', 'int', 'float', 'string'].includes(first.kind))
        throw this.#error(first, 'non executable command in a pipeline');
    }
  }

  /** `$x :=`, `$x =`, `$i, $x :=` */
  #declaration(where: string): { readonly variables: readonly string[]; readonly assigns: boolean } {
    const start = this.#next;
    const names: string[] = [];
    for (;;) {
      const token = this.#skipSpace();
      if (token.kind !== 'variable') break;
      this.#next += 1;
      const sign = this.#skipSpace();
      if (sign.kind !== 'sign') break;
      names.push(token.text);
      if (sign.text === ':=' || sign.text === '=') {
        this.#next += 1;
        return this.#declared(names, { assigns: sign.text === '=', token, where });
      }
      if (sign.text !== ',' || where !== 'range') break;
      this.#next += 1;
      if (names.length === 2) throw this.#error(sign, 'too many declarations in range');
    }
    this.#next = start;
    return { variables: [], assigns: false };
  }

  #declared(
    names: readonly string[],
    of: { readonly assigns: boolean; readonly token: Token; readonly where: string },
  ): { readonly variables: readonly string[]; readonly assigns: boolean } {
    if (names.length > 1 && of.where !== 'range')
      throw this.#error(of.token, `too many declarations in ${of.where}`);
    for (const name of names) {
      if (!of.assigns) this.#variables.push(name);
      else if (!this.#variables.includes(name))
        throw this.#error(of.token, `undefined variable ${JSON.stringify(name)}`);
    }
    return { variables: names, assigns: of.assigns };
  }

  /** Operands up to a bar or the end of the pipe. */
  #command(where: string): Command {
    const { offset } = this.#skipSpace();
    const args: Operand[] = [];
    for (;;) {
      const token = this.#skipSpace();
      if (token.kind === 'close' || (token.kind === 'sign' && token.text === ')')) break;
      if (token.kind === 'sign' && token.text === '|') {
        this.#next += 1;
        const after = this.#skipSpace();
        if (after.kind === 'end' || (after.kind === 'sign' && after.text !== '('))
          throw this.#error(after, `missing value for ${where}`);
        break;
      }
      args.push(this.#operand());
      const next = this.#peek();
      const parts =
        next.kind === 'space' ||
        next.kind === 'close' ||
        (next.kind === 'sign' && (next.text === ')' || next.text === '|'));
      if (!parts) throw this.#unexpected(next, 'operand');
    }
    if (args.length === 0) throw this.#error({ offset }, 'empty command');
    return { args, offset };
  }

  #operand(): Operand {
    const term = this.#term();
    const path: string[] = [];
    while (this.#peek().kind === 'field') path.push(this.#take().text.slice(1));
    if (path.length === 0) return term;
    switch (term.kind) {
      case 'field':
        return { ...term, path: [...term.path, ...path] };
      case 'variable':
        return { ...term, path: [...term.path, ...path] };
      case 'bool':
      case 'string':
      case 'int':
      case 'float':
      case 'nil':
      case 'dot':
        throw this.#error(term, `unexpected . after term`);
      default:
        return { kind: 'chain', of: term, path, offset: term.offset };
    }
  }

  #term(): Operand {
    const token = this.#take();
    const { offset, text } = token;
    switch (token.kind) {
      case 'dot':
        return { kind: 'dot', offset };
      case 'field':
        return { kind: 'field', path: [text.slice(1)], offset };
      case 'variable':
        if (!this.#variables.includes(text))
          throw this.#error(token, `undefined variable ${JSON.stringify(text)}`);
        return { kind: 'variable', name: text, path: [], offset };
      case 'identifier':
        return this.#identifier(token);
      case 'number':
      case 'char':
      case 'string':
        return this.#literal(token);
      case 'sign':
        if (text === '(')
          return {
            kind: 'pipe',
            pipe: this.#deeper(token, () => this.#pipe('parenthesized pipeline', ')')),
            offset,
          };
        throw this.#unexpected(token, 'operand');
      default:
        throw this.#unexpected(token, 'operand');
    }
  }

  #identifier(token: Token): Operand {
    const { offset, text } = token;
    if (text === 'true' || text === 'false') return { kind: 'bool', value: text === 'true', offset };
    if (text === 'nil') return { kind: 'nil', offset };
    if (!this.#options.functions.has(text))
      throw this.#error(token, `function ${JSON.stringify(text)} not defined`);
    return { kind: 'function', name: text, offset };
  }

  #literal(token: Token): Operand {
    const { offset, text } = token;
    if (token.kind === 'number') {
      const number = parseNumber(text);
      if (number) return { ...number, offset };
      throw this.#error(token, `bad number syntax: ${JSON.stringify(text)}`);
    }
    const value = token.kind === 'char' ? characterCode(text) : unquote(text);
    if (value === undefined) throw this.#error(token, `invalid syntax in ${text}`);
    return typeof value === 'number' ? { kind: 'int', value, offset } : { kind: 'string', value, offset };
  }
}
