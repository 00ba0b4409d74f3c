// SPDX-License-Identifier: MPL-2.0
// Parses query parameters of Consul's API the way Go's standard library does.

import { parseDuration } from '@serai/api';
import { AppError, parseGoBool } from '#base';
import type { Call } from '../../request/call.ts';

/**
 * Returns an optional boolean query parameter of a Consul API request, false if it is absent or empty.
 * @throws AppError `invalid`
 */
export function boolParam(call: Call, name: string): boolean {
  const text = call.search.get(name) || 'false';
  const value = parseGoBool(text);
  if (value === undefined)
    throw new AppError('invalid', `Error parsing ${name}: ${JSON.stringify(text)} is not true or false`);
  return value;
}

/** Whether a query parameter of Consul's API is an unsigned 64-bit integer. */
export const isUint64 = (text: string): boolean =>
  /^\d{1,19}$/.test(text) || (/^\d{20}$/.test(text) && BigInt(text) < 2n ** 64n);

/** Returns the `wait` of a blocking Consul API request in nanoseconds, or 0 if it has none. @throws AppError `invalid` */
export function waitParam(call: Call): number {
  const text = call.search.get('wait') ?? '';
  const waitNs = text === '' ? 0 : parseDuration(text);
  if (waitNs === undefined) throw new AppError('invalid', 'Invalid wait time');
  return Math.max(0, waitNs);
}
