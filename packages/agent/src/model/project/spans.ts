// SPDX-License-Identifier: MPL-2.0
// Spans: the character ranges in a project's values that were interpolated from names in `.env`. Pure.

import type { ReleaseOptions, ValueSpan } from '@serai/api';

/** Number of bytes of spans that a release records. The names of further ones can only be changed by a release. */
const keptSpanBytes = 128 * 1024;

/** Number of fixed names that a release records: the `.env` names that only a release can change. */
const keptFixedNames = 500;
/** Number of characters that a release keeps of each fixed name. */
const keptNameLength = 128;

/** A value in a project's variable, with the ranges that were interpolated from `.env` names. */
export interface FilledValue {
  readonly value: string;
  readonly spans: readonly ValueSpan[];
}

/** Shorter values are not searched for in other text, where they would match by chance. */
export const minSearchedLength = 4;

/**
 * Whether a text contains a value that is distinctive enough not to be there by chance. A plain word is not, if it is
 * only part of a longer name, as `production` is of `production-uploads`.
 */
export function hasCopy(text: string, value: string): boolean {
  if (value.length < minSearchedLength || /^(true|false)$/i.test(value)) return false;
  if (!/^[a-z]{1,12}$/.test(value)) return text.includes(value);
  const isFlagWithValue = (name: string): boolean => name.startsWith('-') && name.endsWith(value);
  return text.split(/[^\w.-]+/).some((name) => name === value || isFlagWithValue(name));
}

/** Whether a variable item has a generated name, which may stand for another command argument in another release. */
export const isPositionalItem = (name: string): boolean => /__COMPOSE_(SECRET|DOLLAR)/.test(name);

/** Returns a value with a single span, which says that all of it came from one `.env` name. */
export const wholeValue = (Name: string, value: string): FilledValue => ({
  value,
  spans: [{ Name, Start: 0, End: value.length }],
});

/** Returns the text that each `.env` name has contributed to a value. */
export const spanTexts = ({ value, spans }: FilledValue): Map<string, string> =>
  new Map(spans.map(({ Name, Start, End }) => [Name, value.slice(Start, End)]));

/**
 * Interpolates a value again: replaces the text of each `.env` name, unless `textFor` returns undefined, and moves the
 * spans.
 */
export function refilled(
  given: FilledValue,
  textFor: (name: string, old: string) => string | undefined,
): FilledValue {
  let value = '';
  let at = 0;
  const spans = given.spans.map(({ Name, Start, End }) => {
    const old = given.value.slice(Start, End);
    const text = textFor(Name, old) ?? old;
    value += given.value.slice(at, Start) + text;
    at = End;
    return { Name, Start: value.length - text.length, End: value.length };
  });
  return { value: value + given.value.slice(at), spans };
}

/**
 * Validates the spans that a release submits, which say where `.env` names were interpolated into its values. The names
 * in invalid or excess spans become fixed, so that only a release can change them.
 */
export function admittedSpans(
  { Spans, FixedVariables, KeepsOtherGroups }: ReleaseOptions,
  items: ReadonlyMap<string, string>,
): Pick<ReleaseOptions, 'Spans' | 'FixedVariables'> {
  if (!Spans && !FixedVariables) return {};

  const given = new Map(Object.entries(Spans ?? {}));
  const admitted = new Map<string, readonly ValueSpan[]>();
  let bytes = 0;
  for (const [key, value] of items) {
    const spans = given.get(key.startsWith('Ingress_') ? `=${value}` : key);
    bytes += JSON.stringify(spans ?? []).length;
    const isOrdered = spans?.every(
      ({ Start, End }, at) => Start <= End && End <= (spans[at + 1]?.Start ?? value.length),
    );
    if (spans && isOrdered && bytes <= keptSpanBytes) admitted.set(key, spans);
  }

  // A release of some services has no items of the others. A route's option without an item has stayed in the job.
  const released = [...given]
    .filter(([key]) => items.has(key) || (key.startsWith('=') && !KeepsOtherGroups))
    .map(([, spans]) => spans);
  const others = [...new Set(released).difference(new Set(admitted.values()))];
  const fixed = new Set([
    ...(FixedVariables ?? []),
    ...others.flatMap((spans) => spans ?? []).map(({ Name }) => Name),
  ]);
  return {
    Spans: Object.fromEntries(admitted),
    FixedVariables: [...fixed].slice(0, keptFixedNames).map((name) => name.slice(0, keptNameLength)),
  };
}
