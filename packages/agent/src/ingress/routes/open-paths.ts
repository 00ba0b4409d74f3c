// SPDX-License-Identifier: MPL-2.0
// Finds paths that are open to everybody below another job's guard. The longest path wins, so that guard doesn't apply. Pure.

import type { IngressRoute } from '@serai/api';
import { ingressRouteKey } from './job-routes.ts';
import { isGuardedIngressPolicy } from './middlewares.ts';
import { ingressPathIncludes } from './paths.ts';

/** How a route says that it is meant to be open. An allow list counts as a guard, whatever it admits. */
export const openOnPurposeAdvice = 'open it on purpose with an allow list of 0.0.0.0/0,::/0';

const isGuarded = ({ Closed, Policy }: IngressRoute): boolean =>
  Closed !== undefined || isGuardedIngressPolicy(Policy);

/** An ingress route without a guard, and the guarded route of another job whose requests it takes. */
interface OpenPath {
  readonly open: IngressRoute;
  readonly guarded: IngressRoute;
  readonly warning: string;
}

/** Returns the served routes that have no guard below a guarded one of another job. Their middlewares must be resolved. */
export function openIngressPaths(routes: readonly IngressRoute[]): OpenPath[] {
  const served = routes.filter(({ Problem }) => Problem === '');
  const guards = Map.groupBy(served.filter(isGuarded), ({ Host }) => Host);
  return served.flatMap((open) => {
    const { Host, Path, JobID } = open;
    const guarded = (isGuarded(open) ? undefined : guards.get(Host))?.find(
      (other) => other.JobID !== JobID && other.Path !== Path && ingressPathIncludes(other.Path, Path),
    );
    if (!guarded) return [];
    const warning = `${ingressRouteKey(open)} of job "${JobID}" is open to everybody, since the guard of job "${guarded.JobID}" for ${ingressRouteKey(guarded)} doesn't cover it: give it its own guard, or ${openOnPurposeAdvice}`;
    return [{ open, guarded, warning }];
  });
}
