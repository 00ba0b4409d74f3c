// SPDX-License-Identifier: MPL-2.0
// Sentinel's tokens, keywords and operators.

/** A lexical token of a Sentinel policy, with its source offsets. */
export type Token =
  /** An identifier, or any word after a dot. */
  | { readonly kind: 'name'; readonly text: string; readonly start: number; readonly end: number }
  /** A keyword, operator or punctuation mark. */
  | { readonly kind: 'sign'; readonly text: string; readonly start: number; readonly end: number }
  | {
      readonly kind: 'value';
      readonly value: string | bigint | number;
      readonly text: string;
      readonly start: number;
      readonly end: number;
    }
  /** The end of a statement: `;`, or a line break after a token that can end one. */
  | { readonly kind: 'stop'; readonly text: string; readonly start: number; readonly end: number }
  | { readonly kind: 'end'; readonly text: string; readonly start: number; readonly end: number };

/** The keywords of the Sentinel policy language. */
export const reservedWords: ReadonlySet<string> = new Set(
  'all any as break case continue default else empty filter for func if import map param return rule when'.split(
    ' ',
  ),
);

/** The Sentinel operators that are spelled as words. */
export const wordOperators: ReadonlySet<string> = new Set('and contains in is matches not or xor'.split(' '));

/**
 * The Sentinel keywords and brackets after which a line break ends a statement, as it does after names and literals.
 */
export const statementEndingTokens: ReadonlySet<string> = new Set([
  'break',
  'continue',
  'return',
  'empty',
  ')',
  ']',
  '}',
]);

/** The operators and punctuation marks of the Sentinel policy language, longest first. */
export const punctuators: readonly string[] = [
  ...['==', '!=', '<=', '>=', '+=', '-=', '*=', '/=', '%='],
  ...['+', '-', '*', '/', '%', '<', '>', '!', '=', '(', ')', '[', ']', '{', '}', ',', ':', '.'],
];
