// SPDX-License-Identifier: MPL-2.0
// Decides who may use a session. Consul's rules go by node, so they can't keep jobs apart: a session that a task creates
// without such a rule belongs to its job, and no other job's task sees it.

import type { CatalogSession } from '@serai/api';
import { AppError } from '#base';
import { type AccessLevel, denialMessage } from '#consul';
import { sessionOwner } from '#state';
import type { CatalogPermissions } from './acl/token-resolver.ts';

const jobOf = ({ principal: { claims } }: CatalogPermissions): string | undefined =>
  claims && sessionOwner(claims.namespace, claims.jobId);

/** Returns a caller's access to a session. */
export function sessionAccess(caller: CatalogPermissions, { Node, Job }: CatalogSession): AccessLevel {
  const { level, rule } = caller.authorizer.decide('session', Node);
  const own = jobOf(caller);
  if (!Job || own === undefined) return level;
  return Job === own && caller.actsForJob && rule?.level !== 'deny' ? 'write' : 'deny';
}

/** Requires permission to create, renew or destroy a session. @throws AppError `denied` */
export function requireSessionWrite(caller: CatalogPermissions, session: CatalogSession): void {
  if (sessionAccess(caller, session) !== 'write')
    throw new AppError('denied', denialMessage(caller.authorizer, 'session:write', session.Node));
}

/** Returns a new session with the job that it belongs to, whatever the request says. */
export function withOwner(
  caller: CatalogPermissions,
  { Job: _, ...session }: CatalogSession,
): CatalogSession {
  const Job = jobOf(caller);
  return Job && caller.authorizer.session(session.Node) !== 'write' ? { ...session, Job } : session;
}
