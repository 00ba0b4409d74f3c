// SPDX-License-Identifier: MPL-2.0
// The parts of a project's items that names in .env have filled. Pure.

import type { ReleaseOptions, ValueSpan } from '@serai/api';

/** Number of bytes of spans that a release records. The names of further ones can only be changed by a release. */
const keptSpanBytes = 128 * 1024;

/** Number of such names that a release records. */
const keptFixedNames = 500;
/** Number of characters that it keeps of each. */
const keptNameLength = 128;

/** The value of an item, with the names in it. */
export interface FilledValue {
  readonly value: string;
  readonly spans: readonly ValueSpan[];
}

/** Shorter values are not searched for in other text, where they would match by chance. */
export const minSearchedLength = 4;

/** Whether a text may have been made from a value. */
export const hasCopy = (text: string, value: string): boolean =>
  value.length >= minSearchedLength && !/^(true|false)$/i.test(value) && text.includes(value);

/** Whether the converter has named an item, so that it may stand for another argument in another release. */
export const isPositionalItem = (name: string): boolean => /__COMPOSE_(SECRET|DOLLAR)/.test(name);

/** Returns a value that one name fills. */
export const wholeValue = (Name: string, value: string): FilledValue => ({
  value,
  spans: [{ Name, Start: 0, End: value.length }],
});

/** Returns the text of each name in a value. */
export const spanTexts = ({ value, spans }: FilledValue): Map<string, string> =>
  new Map(spans.map(({ Name, Start, End }) => [Name, value.slice(Start, End)]));

/** Gives the names in a value other texts. Those for which `textFor` returns undefined stay. */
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

/** Returns a release's valid spans by the keys of its items. The names of all others count as fixed. */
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
