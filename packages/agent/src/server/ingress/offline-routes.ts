// SPDX-License-Identifier: MPL-2.0
// Finds the routes that a change of the ingress settings takes offline. Pure.

import type { IngressRoute } from '@serai/api';

/** Maximum number of routes that the refusal of a change of the ingress settings names. Others are counted. */
const maxListedRoutes = 20;

const keyOf = ({ Namespace, JobID, Host, Path }: IngressRoute): string =>
  `${Namespace} ${JobID} ${Host}${Path}`;

const hasBackend = ({ Backends }: IngressRoute): boolean =>
  (Backends ?? []).some(({ Problem }) => Problem === '');

/** Returns why a route that was being served no longer is, or undefined if nothing has changed. */
function offlineReason(before: IngressRoute, after: IngressRoute | undefined): string | undefined {
  if (before.Problem !== '' || before.Closed) return undefined;
  if (!after) return 'it is no longer published';
  if (after.Problem !== '' || after.Closed) return after.Problem || after.Closed;
  if (!hasBackend(before) || hasBackend(after)) return undefined;
  return after.Backends?.[0]?.Problem ?? 'it has no instance';
}

/** Describes the routes of jobs that are served before a change and not after it, if there are any. */
export function offlineRoutesText(
  before: readonly IngressRoute[],
  after: readonly IngressRoute[],
): string | undefined {
  const current = new Map(after.map((route) => [keyOf(route), route]));
  const lines = before.flatMap((route) => {
    const { Host, Path, JobID, Namespace } = route;
    const reason = JobID === '' ? undefined : offlineReason(route, current.get(keyOf(route)));
    return reason ? `  ${Host}${Path} of job "${JobID}" (${Namespace}): ${reason}` : [];
  });
  if (lines.length === 0) return undefined;
  const more = lines.length > maxListedRoutes ? [`  and ${lines.length - maxListedRoutes} more`] : [];
  return ['This takes these routes offline:', ...lines.slice(0, maxListedRoutes), ...more].join('\n');
}
