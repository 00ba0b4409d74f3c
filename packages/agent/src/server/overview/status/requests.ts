// SPDX-License-Identifier: MPL-2.0
// Decides when a service counts as failing its requests, from what the ingress nodes report.

import type { Allocation, Job } from '@serai/api';
import { ingressErrorRateKey } from '#ingress';
import type { StateReader } from '#state';
import type { IngressContext } from '../../ingress/context.ts';
import { ingressRouteHealth } from '../../ingress/route-health.ts';
import { ingressRoutes } from '../../ingress/routes.ts';
import { isMain, type Problem, type Service } from './service.ts';

/** How long all requests of a route may fail before that is reported, in milliseconds. A quick restart takes less. */
export const routeGraceMs = 10_000;

/** Why the requests to one instance fail. */
interface RequestFailure {
  readonly reason: string;
  readonly sinceMs: number;
  /** Whether all requests of one of its routes fail, and not only some. */
  readonly isRouteDown: boolean;
}

/** The instances whose requests fail, by allocation ID. */
export type RequestFailures = ReadonlyMap<string, RequestFailure>;

/** Returns the instances whose requests from the ingress fail now. Only the leader knows any. */
export function requestFailures(
  context: Pick<IngressContext, 'keyring' | 'ingressNodes' | 'clock'>,
  state: StateReader,
): RequestFailures {
  const found = new Map<string, RequestFailure>();
  const reported = context.ingressNodes.unreachable();
  if (reported.size === 0) return found;

  for (const { route, failure } of ingressRouteHealth(context, state, ingressRoutes(state))) {
    // A closed route lacks a middleware, which is no fault of its service.
    const isRouteDown = failure && !route.Closed && context.clock.nowMs() >= failure.sinceMs + routeGraceMs;
    for (const backend of route.Backends ?? []) {
      const errors = reported.get(ingressErrorRateKey(backend));
      if (isRouteDown)
        found.set(backend.AllocID, { reason: failure.why, sinceMs: failure.sinceMs, isRouteDown });
      else if (errors && !found.has(backend.AllocID))
        found.set(backend.AllocID, { ...errors, isRouteDown: false });
    }
  }
  return found;
}

/** Returns the jobs that have an instance whose requests fail. */
export function jobsWithFailures(state: StateReader, failures: RequestFailures): Set<Job> {
  const allocs = [...failures.keys()].flatMap((id) => state.alloc(id) ?? []);
  return new Set(allocs.flatMap(({ Namespace, JobID }) => state.job(Namespace, JobID) ?? []));
}

/** Returns the problem of a service's `working` instances, which pass their checks, if their requests fail. */
export function requestProblem(
  service: Service,
  working: readonly Allocation[],
  failures: RequestFailures,
): Problem | undefined {
  const own = isMain(service) ? working.flatMap(({ ID }) => failures.get(ID) ?? []) : [];
  const worst = own.find(({ isRouteDown }) => isRouteDown) ?? own[0];
  if (!worst) return undefined;
  const sinceMs = Math.min(...own.map((each) => each.sinceMs));
  return { status: worst.isRouteDown ? 'failing' : 'degraded', reason: worst.reason, sinceMs };
}
