// SPDX-License-Identifier: MPL-2.0
// A place in the list of tokens, and what to say when it is not the expected one.

import { PolicyFault } from '../fault.ts';
import { maxPolicyNesting } from '../limits.ts';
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

export class Cursor {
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

  /** A name: `defined` is one, but for its place. */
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

  /** @throws PolicyFault at this token */
  fail(expected: string): never {
    const { token } = this;
    const before = this.#tokens[this.#at - 1];
    if (before?.kind === 'stop' && before.text !== ';' && joining.has(token.text))
      throw new PolicyFault(
        token.start,
        `a line can't begin with ${JSON.stringify(token.text)}: put it at the end of the line before`,
      );
    const found = ['end', 'stop'].includes(token.kind) ? token.text : JSON.stringify(token.text);
    throw new PolicyFault(token.start, `${expected}, but there is ${found}`);
  }

  nested<T>(parse: () => T): T {
    if (++this.#depth > maxPolicyNesting)
      throw new PolicyFault(
        this.start,
        `this is nested more than ${maxPolicyNesting} levels deep: give parts of it names`,
      );
    const result = parse();
    this.#depth -= 1;
    return result;
  }
}
