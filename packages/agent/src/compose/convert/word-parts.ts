// SPDX-License-Identifier: MPL-2.0
// Splits a word of a backup command around the values of its service's variables. Pure.

/** A part of a word, which is not empty. */
export interface WordPart {
  readonly text: string;
  /** Where it starts in the word. */
  readonly start: number;
  /** The variable whose value it is, if any. */
  readonly variable?: string;
}

/** Splits a text at the values of `variables`. Those that come first are preferred. */
export function splitAround(
  text: string,
  variables: readonly (readonly [name: string, value: string])[],
  start = 0,
): WordPart[] {
  const [variable, value] = variables.find(([, each]) => text.includes(each)) ?? [];
  if (!variable || !value) return text === '' ? [] : [{ text, start }];

  let next = start;
  return text.split(value).flatMap((between, at) => {
    const before = at === 0 ? [] : [{ text: value, start: next - value.length, variable }];
    const parts = splitAround(between, variables, next);
    next += between.length + value.length;
    return [...before, ...parts];
  });
}

/** Whether `piece` occurs in a word at a place that includes some of `part`. */
export const overlaps = ({ text, start }: WordPart, word: string, piece: string): boolean =>
  word.slice(Math.max(0, start - piece.length + 1), start + text.length + piece.length - 1).includes(piece);
