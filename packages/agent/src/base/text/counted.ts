// SPDX-License-Identifier: MPL-2.0

/** Returns a count with a noun that has a regular plural, such as "1 agent" or "2 agents". */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
