// SPDX-License-Identifier: MPL-2.0
// Maps an operation as the audit log names it, such as `job.register on namespace prod`, to the ACL actions it requires.

import { allRoutes, needsOf, type Permission, type Requirement } from '@serai/api';
import type { Action } from '#acl';
import { operationOfRoute } from '#audit';
import { AppError } from '#base';
import { actionForPermission } from '../../authz/requirement.ts';

/**
 * The ACL permissions that an API operation requires: one, any of several or all of several. Undefined means that any
 * token is enough.
 */
export type RequiredActions =
  | Action
  | { readonly anyOf: readonly RequiredActions[] }
  | { readonly allOf: readonly RequiredActions[] }
  | undefined;

/** Of the routes that share an operation's name, the first decides. */
const requirements = new Map(
  allRoutes.toReversed().map((route) => [operationOfRoute(route).operation, needsOf(route)]),
);
const pattern = /^([a-z-]+\.[a-z-]+)(?:\s+(.*))?$/s;
const named = /\b(node[ _]pool|namespace|variable)\s+(?:"([^"]*)"|(\S+))/g;

/** The objects named after the operation. */
interface Objects {
  readonly namespace: string;
  readonly pool: string | undefined;
  readonly path: string | undefined;
}

/** Returns the ACL actions that a named API operation requires, or undefined if `text` is not an operation. @throws AppError `invalid` */
export function actionsForOperation(
  text: string,
  defaultNamespace: string,
): { readonly operation: string; readonly need: RequiredActions } | undefined {
  const [, operation = '', rest = ''] = pattern.exec(text.trim()) ?? [];
  if (operation === '') return undefined;
  const requirement = requirements.get(operation);
  if (requirement === undefined)
    throw new AppError('invalid', `there is no operation ${JSON.stringify(operation)} in the HTTP API`);
  const of = new Map<string, string>();
  const left = rest.replace(named, (_, kind: string, quoted?: string, plain?: string) => {
    of.set(kind.replace(' ', '_'), quoted ?? plain ?? '');
    return '';
  });
  if (!/^(?:on|of|\s)*$/.test(left))
    throw new AppError(
      'invalid',
      `${JSON.stringify(left.trim())} after ${operation} is not an object that a policy can name`,
    );
  const objects = {
    namespace: of.get('namespace') ?? defaultNamespace,
    pool: of.get('node_pool'),
    path: of.get('variable'),
  };
  return { operation, need: needOf(requirement, objects, operation) };
}

function needOf(requirement: Requirement, objects: Objects, operation: string): RequiredActions {
  if (typeof requirement === 'string') return actionFor(requirement, objects, operation);
  const each = (part: Requirement): RequiredActions => needOf(part, objects, operation);
  return 'anyOf' in requirement
    ? { anyOf: requirement.anyOf.map(each) }
    : { allOf: requirement.allOf.map(each) };
}

function actionFor(
  right: Permission,
  { namespace, pool, path = '*' }: Objects,
  operation: string,
): Action | undefined {
  const [kind = '', word = ''] = right.split(':');
  if (kind === 'variables') return { on: 'variable', namespace, path, capability: word as never };
  if (kind === 'node_pool') {
    if (pool !== undefined) return { on: 'node-pool', name: pool, capability: word as never };
    throw new AppError(
      'invalid',
      `${operation} is about a node pool: write "${operation} on node pool <name>"`,
    );
  }
  if (right === 'holder') return { on: 'management' };
  if (right === 'quota_user') return { on: 'any-of-namespace', namespace };
  if (right === 'any_token') throw new AppError('invalid', `${operation} is allowed for any ACL token`);
  if (right === 'by_operation')
    throw new AppError(
      'invalid',
      `${operation} depends on the kind of operation: explain the request that starts it, such as backup.restore`,
    );
  if (right === 'by_kind')
    throw new AppError(
      'invalid',
      `${operation} requires the permission to list each object type that it returns: explain a list operation instead, such as job.list`,
    );
  return actionForPermission(right, namespace);
}
