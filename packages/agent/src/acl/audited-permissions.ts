// SPDX-License-Identifier: MPL-2.0
// Derives the permissions that a call needed from its audit log line.

import { AppError } from '#base';
import { parseAction } from './action-text.ts';
import type { UsedPermission } from './generate.ts';

/** The fields of an audit log line that describe which permissions the call needed. */
export interface LoggedRequirement {
  /** The permissions that the caller used. Empty if another agent authorized the call. */
  readonly rights: readonly string[];
  /** The capability that the operation declares, such as `namespace:submit-job`. */
  readonly capability: string;
  readonly namespace: string;
  /** Set if the call purges a job instead of only stopping it. */
  readonly purge?: true;
  /** The commit that a Git source applied with this call. */
  readonly commit?: string;
}

/** Returns the permissions that an audited call needed, or undefined if the line is not specific enough. */
export function permissionsOfAuditLine({
  rights,
  capability,
  namespace,
  purge,
  commit,
}: LoggedRequirement): UsedPermission[] | undefined {
  if (rights.length > 0) return actionsOf(rights, namespace);
  if (capability === 'none' || capability.startsWith('any token')) return [];
  if (capability.startsWith('any capability')) return [{ on: 'any-of-namespace', namespace }];
  if (capability === 'management') return [{ on: 'management' }];
  // `namespace:list-jobs and read-job`, `namespace:scale-job or submit-job`, `agent:read`
  const [, on, words] = /^([a-z]+):([a-z-]+(?: (?:and|or) [a-z-]+)*)$/.exec(capability) ?? [];
  if (on === undefined || words === undefined) return undefined;
  const needed = words.includes(' or ') ? [narrowest(words.split(' or '), purge)] : words.split(' and ');
  // A Git source reads the objects to compare them, but only its changes are logged.
  if (commit && on === 'namespace') needed.push('read-job');
  const object = on === 'namespace' ? `namespace ${JSON.stringify(namespace)}` : on;
  return actionsOf(
    needed.map((word) => `${word} on ${namespace === '*' && on === 'namespace' ? 'any namespace' : object}`),
    namespace,
  );
}

/** `submit-job` includes its alternatives, so choosing it could grant more than the caller had. */
function narrowest(alternatives: readonly string[], purge: true | undefined): string {
  if (purge && alternatives.includes('purge-job')) return 'purge-job';
  return alternatives.find((word) => word !== 'submit-job') ?? 'submit-job';
}

function actionsOf(texts: readonly string[], namespace: string): UsedPermission[] | undefined {
  try {
    return texts.map((text) => parseAction(text, namespace));
  } catch (error) {
    if (error instanceof AppError) return undefined;
    throw error;
  }
}
