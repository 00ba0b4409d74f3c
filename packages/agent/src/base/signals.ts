// SPDX-License-Identifier: MPL-2.0
// Names and numbers of signals.

import { constants } from 'node:os';
import { AppError } from './errors.ts';

const numbers: ReadonlyMap<string, number> = new Map(Object.entries(constants.signals));
/** The range of real-time signals, as glibc and Docker number them. */
const realTime = { MIN: 34, MAX: 64 } as const;

/** Returns the number of a signal given as `SIGHUP`, `hup`, `SIGRTMIN+3` or `1`, or undefined if there is none. */
export function parseSignal(signal: string): number | undefined {
  const name = signal
    .trim()
    .toUpperCase()
    .replace(/^SIG(?!\d)/, '');
  const [, end, offset = '0'] = /^RT(MIN|MAX)([+-]\d{1,2})?$/.exec(name) ?? [];
  if (end === 'MIN' || end === 'MAX') {
    const number = realTime[end] + Number(offset);
    return number >= realTime.MIN && number <= realTime.MAX ? number : undefined;
  }
  if (/^\d{1,2}$/.test(name))
    return Number(name) >= 1 && Number(name) <= realTime.MAX ? Number(name) : undefined;
  return numbers.get(`SIG${name}`);
}

/** Returns the number of a signal given by name or number. @throws AppError `invalid` for an unknown signal */
export function signalNumber(signal: string): number {
  const number = parseSignal(signal);
  if (number !== undefined) return number;
  throw new AppError('invalid', `unknown signal ${JSON.stringify(signal)}: use a name like "SIGHUP"`);
}

/** Returns a signal's name, such as `SIGKILL` for 9, or `signal 42` if it has none. */
export function signalName(signal: number): string {
  for (const [name, value] of numbers) if (value === signal) return name;
  return `signal ${signal}`;
}
