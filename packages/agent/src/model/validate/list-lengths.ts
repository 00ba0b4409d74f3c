// SPDX-License-Identifier: MPL-2.0
// Limits the length of every list in a job. Some comparisons are quadratic, so an unbounded list could stall the
// servers.

import type { Schema } from '@serai/api';
import type { ErrorList } from './error-list.ts';

/**
 * Maximum number of elements in any one list of a job, such as groups, tasks, constraints, ports, services or tags.
 * Jobs with more are rejected.
 */
export const maxListLength = 1_000;

/**
 * Returns an error message if a job has too many groups. Call it first, on the job as submitted, because all other work
 * is per group.
 */
export function groupCountError(job: {
  readonly TaskGroups?: readonly unknown[] | null | undefined;
}): string | undefined {
  const count = job.TaskGroups?.length ?? 0;
  if (count <= maxListLength) return undefined;
  return `Job.TaskGroups has ${count} elements; at most ${maxListLength} are allowed: use "count" for groups that are alike, or several jobs`;
}

/**
 * Adds a validation error for each list in a job that has too many elements. Lists in a driver's configuration are left
 * to the driver.
 */
export function validateListLengths(
  errors: ErrorList,
  schema: Schema,
  at: { readonly value: unknown; readonly path: string },
): void {
  const { value, path } = at;
  if (value === null || value === undefined) return;
  const of = schema.of?.();
  switch (schema.kind) {
    case 'pointer':
      if (of) validateListLengths(errors, of, at);
      return;
    case 'list': {
      const items = value as readonly unknown[];
      if (items.length > maxListLength)
        errors.add(`${path} has ${items.length} elements; at most ${maxListLength} are allowed`);
      else if (of && holdsLists(of))
        for (const [i, item] of items.entries())
          validateListLengths(errors, of, { value: item, path: `${path}[${i}]` });
      return;
    }
    case 'map':
      if (of && holdsLists(of))
        for (const [key, item] of Object.entries(value))
          validateListLengths(errors, of, { value: item, path: `${path}.${key}` });
      return;
    case 'struct':
      for (const [name, field] of Object.entries(schema.fields ?? {}))
        validateListLengths(errors, field, {
          value: (value as Readonly<Record<string, unknown>>)[name],
          path: `${path}.${name}`,
        });
  }
}

function holdsLists(schema: Schema): boolean {
  return (
    schema.kind === 'struct' || schema.kind === 'list' || schema.kind === 'map' || schema.kind === 'pointer'
  );
}
