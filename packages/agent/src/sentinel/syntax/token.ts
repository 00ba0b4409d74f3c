// SPDX-License-Identifier: MPL-2.0
// The words of Sentinel.

export type Token =
  /** a name, or any word behind a dot */
  | { readonly kind: 'name'; readonly text: string; readonly start: number; readonly end: number }
  /** a reserved word or an operator, written or sign */
  | { readonly kind: 'sign'; readonly text: string; readonly start: number; readonly end: number }
  | {
      readonly kind: 'value';
      readonly value: string | bigint | number;
      readonly text: string;
      readonly start: number;
      readonly end: number;
    }
  /** the end of a statement: `;`, or a line's end behind what can end one */
  | { readonly kind: 'stop'; readonly text: string; readonly start: number; readonly end: number }
  | { readonly kind: 'end'; readonly text: string; readonly start: number; readonly end: number };

export const reservedWords: ReadonlySet<string> = new Set(
  'all any as break case continue default else empty filter for func if import map param return rule when'.split(
    ' ',
  ),
);

export const wordOperators: ReadonlySet<string> = new Set('and contains in is matches not or xor'.split(' '));

/** Behind these a line's end ends the statement, besides names and values. */
export const endingSigns: ReadonlySet<string> = new Set([
  'break',
  'continue',
  'return',
  'empty',
  ')',
  ']',
  '}',
]);

/** Longest first. */
export const signs: readonly string[] = [
  ...['==', '!=', '<=', '>=', '+=', '-=', '*=', '/=', '%='],
  ...['+', '-', '*', '/', '%', '<', '>', '!', '=', '(', ')', '[', ']', '{', '}', ',', ':', '.'],
];
