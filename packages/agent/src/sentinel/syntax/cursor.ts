// SPDX-License-Identifier: MPL-2.0
// The token stream that the Sentinel parsers read.

import { maxPolicyNesting } from '../limits.ts';
import { PolicyError } from '../policy-error.ts';
import type { Token } from './token.ts';

const joining = new Set([
  'and',
  'or',
  'xor',
  'else',
  'is',
  'in',
  'contains',
  'matches',
  '.',
  '+',
  '*',
  '/',
  '==',
]);

/**
 * The Sentinel parser's position in a token list, with helpers that consume expected tokens or throw a syntax error.
 */
export class TokenCursor {
  readonly #tokens: readonly Token[];
  #at = 0;
  #depth = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  get token(): Token {
    return this.#ahead(0);
  }
  /** Where the last token ended. */
  get end(): number {
    return this.#tokens[this.#at - 1]?.end ?? 0;
  }
  get start(): number {
    return this.token.start;
  }

  #ahead(count: number): Token {
    return (this.#tokens[this.#at + count] ?? this.#tokens.at(-1)) as Token;
  }

  take(): Token {
    const { token } = this;
    this.#at += 1;
    return token;
  }

  is(sign: string, ahead = 0): boolean {
    const token = this.#ahead(ahead);
    return token.kind === 'sign' && token.text === sign;
  }

  /** Whether the current token is this name. Used for contextual keywords such as `defined`. */
  isName(text: string): boolean {
    return this.token.kind === 'name' && this.token.text === text;
  }

  accept(sign: string): boolean {
    const found = this.is(sign);
    if (found) this.#at += 1;
    return found;
  }

  acceptStop(): boolean {
    const found = this.token.kind === 'stop';
    if (found) this.#at += 1;
    return found;
  }

  /** A closing bracket may have a line of its own. */
  closes(sign: string): boolean {
    const isLineEnd = this.token.kind === 'stop' && this.token.text !== ';';
    if (isLineEnd && this.is(sign, 1)) this.#at += 1;
    return this.accept(sign);
  }

  expect(sign: string, where: string): void {
    if (!this.closes(sign)) this.fail(`${where} needs ${JSON.stringify(sign)} here`);
  }

  name(what: string): string {
    if (this.token.kind !== 'name') this.fail(`${what} needs a name here`);
    return this.take().text;
  }

  /** @throws PolicyError at this token */
  fail(expected: string): never {
    const { token } = this;
    const before = this.#tokens[this.#at - 1];
    if (before?.kind === 'stop' && before.text !== ';' && joining.has(token.text))
      throw new PolicyError(
        token.start,
        `a line can't begin with ${JSON.stringify(token.text)}: put it at the end of the previous line`,
      );
    const found = ['end', 'stop'].includes(token.kind) ? token.text : JSON.stringify(token.text);
    throw new PolicyError(token.start, `${expected}, but found ${found}`);
  }

  nested<T>(parse: () => T): T {
    if (++this.#depth > maxPolicyNesting)
      throw new PolicyError(
        this.start,
        `this is nested more than ${maxPolicyNesting} levels deep: assign parts of it to variables`,
      );
    const result = parse();
    this.#depth -= 1;
    return result;
  }
}
