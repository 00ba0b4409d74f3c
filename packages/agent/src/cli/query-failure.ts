// SPDX-License-Identifier: MPL-2.0
// Adds Nomad's prefixes, such as "Error querying jobs: …", to API errors. Scripts match on them.

import { ApiError } from '@serai/api';
import { AppError } from '#base';
import { CommandFailure } from './failure.ts';

/** Error prefixes by command name, most specific first: for a call without an argument, and with one. */
const attempts: readonly (readonly [name: string, many: string, one: string])[] = [
  ['operator scheduler', 'Error querying scheduler configuration', ''],
  ['operator raft', 'Error querying raft configuration', ''],
  ['operator metrics', 'Error getting metrics', ''],
  ['node pool', 'Error querying node pools', 'Error querying node pool'],
  ['node', 'Error querying node status', 'Error querying node info'],
  ['alloc fs', '', 'Error reading file'],
  ['alloc', 'Error querying allocations', 'Error querying allocation'],
  ['eval', 'Error querying evaluations', 'Error querying evaluation'],
  ['deployment', 'Error retrieving deployments', 'Error retrieving deployment'],
  ['job', 'Error querying jobs', 'Error querying job'],
  ['namespace', 'Error retrieving namespaces', 'Error retrieving namespace'],
  ['scaling policy', 'Error listing scaling policies', 'Error querying scaling policy'],
  ['service', 'Error listing service registrations', ''],
  ['server', 'Error querying servers', ''],
  ['system gc', 'Error running system garbage-collection', ''],
  ['system reconcile', 'Error running system summary reconciliation', ''],
  ['agent-info', 'Error querying agent info', ''],
  ['monitor', 'Error starting monitor', ''],
  ['status', 'Error querying jobs', 'Error querying search'],
];

/**
 * Wraps an API error in the prefix that Nomad's CLI uses for the command, such as "Error querying jobs". `usage` starts
 * with the command's canonical name, even for an alias.
 */
export function asQueryFailure(
  error: unknown,
  of: { readonly usage: string; readonly hasArgument: boolean },
): unknown {
  const isAnswer = error instanceof ApiError || (error instanceof AppError && error.code === 'unavailable');
  const row = isAnswer
    ? attempts.find(([name]) => of.usage === name || of.usage.startsWith(`${name} `))
    : undefined;
  if (!row) return error;
  const [, many, one] = row;
  return new CommandFailure(of.hasArgument && one !== '' ? one : many, error);
}
