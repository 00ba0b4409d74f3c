// SPDX-License-Identifier: MPL-2.0
// A read of one object that may not be there.

import type { QueryMeta } from '@serai/api';
import { AppError } from '#base';
import { type Outcome, sharedJson } from '../response/outcome.ts';

/** Creates a 404 error that carries the index from which a blocking query can wait for the object. */
export function notFound({ Index, KnownLeader, LastContact }: QueryMeta, text: string): AppError {
  return new AppError('not-found', text, { context: { meta: { Index, KnownLeader, LastContact } } });
}

/**
 * Returns the HTTP API's JSON response to a read of one object.
 * @throws AppError `not-found` with the message `missing` if it is null or undefined
 */
export function found(value: unknown, meta: QueryMeta, missing: string): Outcome {
  if (value === null || value === undefined) throw notFound(meta, missing);
  return sharedJson(value, meta);
}

/** Returns the HTTP API's JSON response to a list request, with `[]` instead of null, as Nomad does. */
export function listed(items: readonly unknown[] | null, meta: QueryMeta): Outcome {
  return sharedJson(items ?? nothing, meta);
}

const nothing: readonly unknown[] = Object.freeze([]);
