// SPDX-License-Identifier: MPL-2.0
// The Sentinel lexer. A line break is a token where it ends a statement.

import { PolicyError } from '../policy-error.ts';
import { readEscape } from './escape.ts';
import { punctuators, reservedWords, statementEndingTokens, type Token, wordOperators } from './token.ts';

const blank = /[ \t\r\uFEFF]+/y;
const lineComment = /(?:#|\/\/)[^\n]*/y;
const name = /[\p{L}_][\p{L}\p{Nd}_]*/uy;
const number = /0[xX][0-9a-fA-F]*|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?/y;
const largestInteger = 2n ** 63n - 1n;

/** Splits the source of a Sentinel policy into tokens. @throws PolicyError */
export function tokenize(text: string): readonly Token[] {
  const scanner = new Scanner(text);
  while (scanner.next());
  return scanner.tokens;
}

class Scanner {
  readonly tokens: Token[] = [];
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** False: that was the last one. */
  next(): boolean {
    this.#skip();
    const start = this.#at;
    const char = this.#text[start];
    if (char === undefined) {
      this.#lineEnds();
      this.tokens.push({ kind: 'end', text: 'the end of the policy', start, end: start });
      return false;
    }
    if (char === ';') this.#push('stop', ';');
    else if (char === '"') this.#quoted();
    else if (char === '`') this.#raw();
    else if (!this.#word() && !this.#number()) this.#sign();
    return true;
  }

  #skip(): void {
    for (;;) {
      if (this.#match(blank) !== undefined || this.#match(lineComment) !== undefined) continue;
      if (this.#text[this.#at] === '\n') {
        this.#lineEnds();
        this.#at += 1;
      } else if (this.#text.startsWith('/*', this.#at)) this.#blockComment();
      else return;
    }
  }

  #blockComment(): void {
    const end = this.#text.indexOf('*/', this.#at + 2);
    if (end < 0) throw new PolicyError(this.#at, 'unterminated comment: add */');
    if (this.#text.slice(this.#at, end).includes('\n')) this.#lineEnds();
    this.#at = end + 2;
  }

  #lineEnds(): void {
    const last = this.tokens.at(-1);
    if (!last || last.kind === 'stop' || (last.kind === 'sign' && !statementEndingTokens.has(last.text)))
      return;
    this.tokens.push({ kind: 'stop', text: 'the end of the line', start: this.#at, end: this.#at });
  }

  #word(): boolean {
    const start = this.#at;
    const text = this.#match(name);
    if (text === undefined) return false;
    const last = this.tokens.at(-1);
    const isField = last?.kind === 'sign' && last.text === '.';
    const isSign = !isField && (reservedWords.has(text) || wordOperators.has(text));
    this.tokens.push({ kind: isSign ? 'sign' : 'name', text, start, end: this.#at });
    return true;
  }

  #number(): boolean {
    const start = this.#at;
    if (this.#text[start] === '.' && !/\d/.test(this.#text[start + 1] ?? '')) return false;
    const text = this.#match(number);
    if (text === undefined) return false;
    const follows = this.#text[this.#at] ?? '';
    if (/[\p{L}\p{Nd}_]/u.test(follows)) throw new PolicyError(start, `${text}${follows}… is not a number`);
    const isFloat = /[.eE]/.test(text) && !/^0[xX]/.test(text);
    this.tokens.push({
      kind: 'value',
      value: isFloat ? Number(text) : integer(text, start),
      text,
      start,
      end: this.#at,
    });
    return true;
  }

  #sign(): void {
    const text = punctuators.find((sign) => this.#text.startsWith(sign, this.#at));
    if (text !== undefined) {
      this.#push('sign', text);
      return;
    }
    const foreign = { '&': 'write "and"', '|': 'write "or"', '?': 'write "else" or "if"' };
    const char = String.fromCodePoint(this.#text.codePointAt(this.#at) ?? 0);
    const hint = Object.hasOwn(foreign, char) ? `: ${foreign[char as keyof typeof foreign]}` : '';
    throw new PolicyError(this.#at, `${JSON.stringify(char)} has no meaning here${hint}`);
  }

  #quoted(): void {
    const start = this.#at;
    const bytes: (string | Uint8Array)[] = [];
    this.#at += 1;
    for (;;) {
      const char = this.#text[this.#at];
      if (char === undefined || char === '\n') throw new PolicyError(start, 'unterminated string: add "');
      if (char === '"') break;
      if (char === '\\') {
        const escaped = readEscape(this.#text, this.#at);
        bytes.push(escaped.value);
        this.#at = escaped.end;
        continue;
      }
      const end = this.#text.slice(this.#at).search(/["\\\n]/);
      const until = end < 0 ? this.#text.length : this.#at + end;
      bytes.push(this.#text.slice(this.#at, until));
      this.#at = until;
    }
    this.#at += 1;
    this.#pushText(start, joined(bytes));
  }

  #raw(): void {
    const start = this.#at;
    const end = this.#text.indexOf('`', start + 1);
    if (end < 0) throw new PolicyError(start, 'unterminated string: add `');
    this.#at = end + 1;
    this.#pushText(start, this.#text.slice(start + 1, end));
  }

  #pushText(start: number, value: string): void {
    const text = this.#text.slice(start, this.#at);
    this.tokens.push({ kind: 'value', value, text, start, end: this.#at });
  }

  #push(kind: 'stop' | 'sign', text: string): void {
    this.tokens.push({ kind, text, start: this.#at, end: this.#at + text.length });
    this.#at += text.length;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    if (found !== undefined) this.#at += found.length;
    return found;
  }
}

/** Joins the parts of a string literal. Consecutive byte escapes may form one UTF-8 character. */
function joined(parts: readonly (string | Uint8Array)[]): string {
  if (parts.every((part) => typeof part === 'string')) return parts.join('');
  return Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part))).toString();
}

/** `010` is 8, as in Go; 64 bits. */
function integer(text: string, at: number): bigint {
  const isOctal = /^0\d/.test(text);
  if ((isOctal && /[89]/.test(text)) || /^0[xX]$/.test(text))
    throw new PolicyError(at, `${text} is not a number${isOctal ? ': a leading 0 means octal' : ''}`);
  const value = BigInt(isOctal ? `0o${text.slice(1)}` : text);
  if (value > largestInteger) throw new PolicyError(at, `${text} does not fit in 64 bits`);
  return value;
}
