// SPDX-License-Identifier: MPL-2.0
// Numbers of things. Every text that counts something uses this, so that no page says "1 jobs".

/** `1 job`, `1,200 jobs`. `many`: where it is not the same word with an s. */
export const counted = (count: number, one: string, many = `${one}s`): string =>
  `${count.toLocaleString('en')} ${count === 1 ? one : many}`;
