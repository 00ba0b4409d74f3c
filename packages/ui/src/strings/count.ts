// SPDX-License-Identifier: MPL-2.0
// Singular and plural. Every string with a count uses this, so that no page says "1 jobs".

/** Formats a count with its noun: `1 job`, `1,200 jobs`. Pass `many` if the plural is irregular. */
export const pluralize = (count: number, one: string, many = `${one}s`): string =>
  `${count.toLocaleString('en')} ${count === 1 ? one : many}`;
