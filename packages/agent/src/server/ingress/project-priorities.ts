// SPDX-License-Identifier: MPL-2.0
// Applies the priorities within each Compose project to the services that run.

import type { ServiceRegistration } from '@serai/api';
import {
  contenderKey,
  type DeclaredIngressRoute,
  type IngressPublication,
  ingressRouteKey,
  outrankedInProject,
  publishedServices,
  type RouteContender,
  routesOfPublication,
} from '#ingress';
import { isProjectJob } from '#model';
import { ingressSettingsRow, type StateReader, type WatchSet } from '#state';
import { candidateOf } from '../services/backends.ts';
import { backendOf, type OutrankedCheck } from './backends.ts';
import { ingressJobs } from './host-claims.ts';

const keyOf = (route: DeclaredIngressRoute, group: string | undefined): string =>
  `${route.Namespace} ${route.JobID} ${group} ${ingressRouteKey(route)}`;

/** Returns the routes that the current versions of the running projects declare, with their groups. */
function declaredRoutes(state: StateReader) {
  const settings = ingressSettingsRow(state).Settings;
  return ingressJobs(state)
    .filter((job) => isProjectJob(job) && !job.Stop)
    .flatMap((job) =>
      publishedServices(job, settings).flatMap(({ group, service, regular }) => {
        const owner = { Namespace: job.Namespace, JobID: job.ID, Service: service.Name };
        return regular
          .flatMap((publication) => [...routesOfPublication(publication, owner)])
          .map((route) => ({ route, group }));
      }),
    );
}

/** Returns a function that says whether other services of a Compose project get all requests of a route. */
export function projectPriorityCheck(
  state: StateReader,
  instances: readonly (readonly [ServiceRegistration, IngressPublication])[],
  watch: WatchSet,
): OutrankedCheck {
  const declared = declaredRoutes(state);
  const ofGroups = Map.groupBy(declared, ({ route, group }) => keyOf(route, group.Name));
  /** An instance competes as its service does now, so that an update of a priority doesn't split a service. */
  const current = (route: DeclaredIngressRoute, allocId: string): DeclaredIngressRoute => {
    const same = ofGroups.get(keyOf(route, state.alloc(allocId)?.TaskGroup)) ?? [];
    return (same.find((each) => contenderKey(each.route) === contenderKey(route)) ?? same[0])?.route ?? route;
  };

  const contenders: RouteContender[] = declared.map(({ route, group }) => ({
    route,
    isServing: false,
    isStopped: group.Count === 0,
  }));
  for (const [service, publication] of instances.filter(([, { ranks }]) => ranks)) {
    const { Namespace, JobID, AllocID, ServiceName: Service } = service;
    const { Problem, Fallback } = backendOf(state, candidateOf(state, service, watch), {
      publication,
      watch,
    });
    const isServing = Problem === '' || Fallback !== undefined;
    for (const route of routesOfPublication(publication, { Namespace, JobID, Service }))
      contenders.push({ route: current(route, AllocID), isServing, isStopped: false });
  }

  const isOutranked = outrankedInProject(contenders);
  return (route, allocId) =>
    route.rank !== undefined && isOutranked(allocId === undefined ? route : current(route, allocId));
}
