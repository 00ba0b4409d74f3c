// SPDX-License-Identifier: MPL-2.0
// Derives the permissions that a call needed from its audit log line.

import type { AuditEvent } from '@serai/api';
import { AppError } from '#base';
import { parseAction } from './action-text.ts';
import type { UsedPermission } from './generate.ts';

/** The fields of an audit event that describe which permissions the call needed. */
type LoggedRequirement = Pick<AuditEvent, 'Rights' | 'Capability' | 'Namespace' | 'Purge' | 'Commit'>;

/** Returns the permissions that an audited call needed, or undefined if its event is not specific enough. */
export function permissionsOfAuditLine(event: LoggedRequirement): UsedPermission[] | undefined {
  const { Capability: capability = '', Namespace: namespace, Purge: purge, Commit: commit } = event;
  const rights = event.Rights ?? [];
  // A Git source reads the objects to compare them, but only its changes are logged.
  const reads =
    commit && capability.startsWith('namespace:')
      ? [`read-job on namespace ${JSON.stringify(namespace)}`]
      : [];
  if (rights.length > 0) return actionsOf([...rights, ...reads], namespace);
  if (capability === 'none' || capability.startsWith('any token')) return [];
  if (capability.startsWith('any capability')) return [{ on: 'any-of-namespace', namespace }];
  if (capability === 'management') return [{ on: 'management' }];
  // `namespace:list-jobs and read-job`, `namespace:scale-job or submit-job`, `agent:read`
  const [, on, words] = /^([a-z]+):([a-z-]+(?: (?:and|or) [a-z-]+)*)$/.exec(capability) ?? [];
  if (on === undefined || words === undefined) return undefined;
  const needed = words.includes(' or ') ? [narrowest(words.split(' or '), purge)] : words.split(' and ');
  const object = on === 'namespace' ? `namespace ${JSON.stringify(namespace)}` : on;
  return actionsOf(
    [
      ...needed.map(
        (word) => `${word} on ${namespace === '*' && on === 'namespace' ? 'any namespace' : object}`,
      ),
      ...reads,
    ],
    namespace,
  );
}

/** `submit-job` includes its alternatives, so choosing it could grant more than the caller had. */
function narrowest(alternatives: readonly string[], purge: boolean | undefined): string {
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
