// SPDX-License-Identifier: MPL-2.0
// The values that were interpolated into a project's items, such as the password in a health check's command. They are
// stored as items too. No job reads those, but a node redacts every item that occurs in a task's environment. Pure.

import { unversionedKey } from './bindings.ts';

/** Maximum number of interpolated values that a project stores. Further ones are redacted only with the text around them. */
const maxInterpolatedValues = 500;
/** Number of characters that are stored of an interpolated value. */
const keptValueLength = 8_192;

/** The name that all interpolated values are versions of. No item of a Compose file is capitalized. */
export const interpolatedName = 'Serai_interpolated';

/** Whether a key of a project's variable holds an interpolated value. */
export const isInterpolatedKey = (key: string): boolean => unversionedKey(key) === interpolatedName;

/** Returns the variable items in which a queued release keeps its interpolated values. */
export const interpolatedItems = (values: readonly string[]): [string, string][] =>
  values
    .slice(0, maxInterpolatedValues)
    .map((value, at) => [`${interpolatedName}__v${at}`, value.slice(0, keptValueLength)]);

/** Returns the stored keys of the interpolated values that occur in the `used` keys' values, newest first. */
export function interpolatedKeysIn(stored: ReadonlyMap<string, string>, used: Iterable<string>): string[] {
  const text = [...new Set([...used].map((key) => stored.get(key)))].join('\n');
  return [...stored]
    .flatMap(([key, value]) => (isInterpolatedKey(key) && text.includes(value) ? key : []))
    .reverse()
    .slice(0, maxInterpolatedValues);
}
