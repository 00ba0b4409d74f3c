// SPDX-License-Identifier: MPL-2.0
// The lexer for Go templates.

import { TemplateError } from './template-error.ts';

/** The kind of a lexical token in a Go template. */
export type TokenKind =
  | 'text'
  | 'open'
  | 'close'
  | 'field'
  | 'variable'
  | 'identifier'
  | 'number'
  | 'string'
  | 'char'
  | 'space'
  | 'dot'
  /** | ( ) , := = */
  | 'sign'
  | 'end';

/** A lexical token of a Go template, with its source offset. */
export interface Token {
  readonly kind: TokenKind;
  readonly text: string;
  readonly offset: number;
}

/** The strings that open and close a template action. */
export interface Delimiters {
  readonly left: string;
  readonly right: string;
}

/** The default action delimiters of a Go template. */
export const defaultDelimiters: Delimiters = { left: '{{', right: '}}' };

const blanks = ' \t\r\n';

/** Splits a Go template into literal text and the tokens of its actions. */
export class Lexer {
  readonly #name: string;
  readonly #text: string;
  readonly #open: string;
  readonly #end: string;
  #at = 0;
  #depth = 0;
  readonly #tokens: Token[] = [];

  constructor(name: string, text: string, { left, right }: Delimiters = defaultDelimiters) {
    this.#name = name;
    this.#text = text;
    this.#open = left;
    this.#end = right;
  }

  tokens(): readonly Token[] {
    let trim = false;
    while (this.#at < this.#text.length) {
      const open = this.#text.indexOf(this.#open, this.#at);
      const end = open < 0 ? this.#text.length : open;
      const trims = open >= 0 && this.#trimsLeft(open);
      this.#pushText(this.#at, end, { left: trim, right: trims });
      if (open < 0) break;
      this.#at = open + this.#open.length + (trims ? 2 : 0);
      trim = this.#action(open);
    }
    this.#push('end', '', this.#text.length);
    return this.#tokens;
  }

  #push(kind: TokenKind, text: string, offset: number): void {
    this.#tokens.push({ kind, text, offset });
  }

  #pushText(from: number, to: number, trim: { readonly left: boolean; readonly right: boolean }): void {
    let text = this.#text.slice(from, to);
    if (trim.left) text = text.replace(/^[ \t\r\n]+/, '');
    if (trim.right) text = withoutTrailingBlanks(text);
    if (text !== '') this.#push('text', text, from);
    this.#at = to;
  }

  /** `{{- ` */
  #trimsLeft(open: number): boolean {
    const after = open + this.#open.length;
    return this.#text[after] === '-' && isBlank(this.#text[after + 1]);
  }

  /** Lexes an action up to its closing delimiter. Returns whether that trims the following whitespace. */
  #action(open: number): boolean {
    if (this.#text.startsWith('/*', this.#at)) return this.#comment(open);
    this.#push('open', this.#open, open);
    this.#depth = 0;
    for (;;) {
      const closed = this.#close();
      if (closed !== undefined) {
        if (this.#depth > 0) throw this.#error(this.#at, 'unclosed left paren');
        return closed;
      }
      this.#word();
    }
  }

  /** ` -}}` or `}}` */
  #close(): boolean | undefined {
    const text = this.#text;
    const trims = isBlank(text[this.#at]) && text.startsWith(`-${this.#end}`, this.#at + 1);
    if (!trims && !text.startsWith(this.#end, this.#at)) return undefined;
    const length = this.#end.length + (trims ? 2 : 0);
    this.#push('close', this.#end, this.#at);
    this.#at += length;
    return trims;
  }

  #comment(open: number): boolean {
    const end = this.#text.indexOf('*/', this.#at + 2);
    if (end < 0) throw this.#error(open, 'unclosed comment');
    this.#at = end + 2;
    const trims = isBlank(this.#text[this.#at]) && this.#text.startsWith(`-${this.#end}`, this.#at + 1);
    if (!trims && !this.#text.startsWith(this.#end, this.#at))
      throw this.#error(this.#at, 'comment ends before closing delimiter');
    this.#at += this.#end.length + (trims ? 2 : 0);
    return trims;
  }

  #word(): void {
    const from = this.#at;
    const c = this.#text[from];
    if (c === undefined) throw this.#error(from, 'unclosed action');
    if (isBlank(c)) this.#take('space', /[ \t\r\n]/y);
    else if (c === '"' || c === "'") this.#quoted(c);
    else if (c === '`') this.#raw();
    else if (c === '$') this.#named('variable');
    else if (c === '.') this.#dot();
    else if (/[+\-0-9]/.test(c)) this.#number();
    else if (/[\p{L}_]/u.test(this.#symbol())) this.#named('identifier');
    else this.#sign(c);
  }

  #symbol(): string {
    return String.fromCodePoint(this.#text.codePointAt(this.#at) ?? 0);
  }

  #sign(c: string): void {
    const from = this.#at;
    const text = this.#text.startsWith(':=', from) ? ':=' : c;
    if (!['|', '(', ')', ',', ':=', '='].includes(text))
      throw this.#error(from, `unrecognized character in action: ${JSON.stringify(this.#symbol())}`);
    if (text === '(') this.#depth += 1;
    if (text === ')') {
      this.#depth -= 1;
      if (this.#depth < 0) throw this.#error(from, 'unexpected right paren');
    }
    this.#at += text.length;
    this.#push('sign', text, from);
  }

  #take(kind: TokenKind, one: RegExp): void {
    const from = this.#at;
    let end = from;
    // A blank may belong to ` -}}`.
    for (; end < this.#text.length; end++) {
      one.lastIndex = end;
      if (!one.test(this.#text)) break;
      if (end > from && this.#text.startsWith(`-${this.#end}`, end + 1)) break;
    }
    this.#at = end;
    this.#push(kind, this.#text.slice(from, end), from);
  }

  #dot(): void {
    const next = this.#text.slice(this.#at + 1, this.#at + 3);
    if (/^[0-9]/.test(next)) this.#number();
    else if (/^[\p{L}_]/u.test(next)) this.#named('field');
    else {
      this.#at += 1;
      this.#push('dot', '.', this.#at - 1);
      this.#ended();
    }
  }

  /** `.Field`, `$name`, `word` */
  #named(kind: TokenKind): void {
    const from = this.#at;
    const word = /[.$]?[\p{L}\p{Nd}_]*/uy;
    word.lastIndex = from;
    const text = word.exec(this.#text)?.[0] ?? '';
    this.#at = from + text.length;
    this.#push(kind, text, from);
    this.#ended();
  }

  /** Throws unless a valid terminator follows the current word. */
  #ended(): void {
    const next = this.#text[this.#at];
    if (next === undefined || isBlank(next) || '.,|:)('.includes(next)) return;
    if (this.#text.startsWith(this.#end, this.#at) || next === '=') return;
    throw this.#error(this.#at, `bad character ${JSON.stringify(this.#symbol())}`);
  }

  #number(): void {
    const from = this.#at;
    const form = /[+-]?(0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO][0-7_]+|[0-9_]*\.?[0-9_]*([eE][+-]?[0-9_]+)?)/y;
    form.lastIndex = from;
    const text = form.exec(this.#text)?.[0] ?? '';
    this.#at = from + Math.max(1, text.length);
    const next = this.#text[this.#at] ?? ' ';
    if (!/[0-9]/.test(text) || /[\p{L}\p{Nd}_]/u.test(next))
      throw this.#error(from, `bad number syntax: ${JSON.stringify(this.#text.slice(from, this.#at + 1))}`);
    this.#push('number', text, from);
  }

  #quoted(mark: string): void {
    const kind: TokenKind = mark === "'" ? 'char' : 'string';
    const from = this.#at;
    for (let i = from + 1; i < this.#text.length; i++) {
      const c = this.#text[i];
      if (c === '\n') break;
      if (c === '\\') i += 1;
      else if (c === mark) {
        this.#at = i + 1;
        this.#push(kind, this.#text.slice(from, i + 1), from);
        return;
      }
    }
    throw this.#error(
      from,
      kind === 'char' ? 'unterminated character constant' : 'unterminated quoted string',
    );
  }

  #raw(): void {
    const from = this.#at;
    const end = this.#text.indexOf('`', from + 1);
    if (end < 0) throw this.#error(from, 'unterminated raw quoted string');
    this.#at = end + 1;
    this.#push('string', this.#text.slice(from, end + 1), from);
  }

  #error(offset: number, reason: string): TemplateError {
    return new TemplateError({ name: this.#name, text: this.#text, offset }, reason);
  }
}

function isBlank(c: string | undefined): boolean {
  return c !== undefined && blanks.includes(c);
}

function withoutTrailingBlanks(text: string): string {
  let end = text.length;
  while (isBlank(text[end - 1])) end -= 1;
  return text.slice(0, end);
}
