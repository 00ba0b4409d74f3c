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
}

/** Returns the permissions that an audited call needed, or undefined if the line is not specific enough. */
export function permissionsOfAuditLine({
  rights,
  capability,
  namespace,
}: LoggedRequirement): UsedPermission[] | undefined {
  if (rights.length > 0) return actionsOf(rights, namespace);
  if (capability === 'none' || capability.startsWith('any token')) return [];
  if (capability.startsWith('any capability')) return [{ on: 'any-of-namespace', namespace }];
  if (capability === 'management') return [{ on: 'management' }];
  // `namespace:list-jobs and read-job`, `namespace:scale-job or submit-job`, `agent:read`
  const [, on, words] = /^([a-z]+):([a-z-]+(?: (?:and|or) [a-z-]+)*)$/.exec(capability) ?? [];
  if (on === undefined || words === undefined) return undefined;
  const needed = words.includes(' or ') ? words.split(' or ').slice(0, 1) : words.split(' and ');
  const object = on === 'namespace' ? `namespace ${JSON.stringify(namespace)}` : on;
  return actionsOf(
    needed.map((word) => `${word} on ${namespace === '*' && on === 'namespace' ? 'any namespace' : object}`),
    namespace,
  );
}

function actionsOf(texts: readonly string[], namespace: string): UsedPermission[] | undefined {
  try {
    return texts.map((text) => parseAction(text, namespace));
  } catch (error) {
    if (error instanceof AppError) return undefined;
    throw error;
  }
}
