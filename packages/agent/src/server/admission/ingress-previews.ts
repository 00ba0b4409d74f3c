// SPDX-License-Identifier: MPL-2.0
// Finds the served ingress routes that a change would close: an update or a stop of a job, or new ingress settings.

import type { IngressSettings, Job } from '@serai/api';
import {
  type DeclaredIngressRoute,
  type IngressReviewScope,
  ingressClosedCheck,
  ingressDefinitions,
  ingressRouteKey,
  jobServices,
  regularIngressRoutes,
  traefikPriorityCheck,
} from '#ingress';
import { hasIngressService, ingressSettingsRow, type StateReader, variableKey } from '#state';
import type { Keyring } from '../keyring/keyring.ts';
import { variableUsers } from '../keyring/variable-users.ts';

/** A change that may close ingress routes. */
interface IngressChange {
  /** A job's next version. With `Stop`, it stands for a stop or a purge. */
  readonly job?: Job;
  readonly settings?: IngressSettings;
}

/** A served route that a change would close, and why. */
interface ClosedRoute {
  readonly route: DeclaredIngressRoute;
  readonly reason: string;
}

/** Returns the jobs with tags for the ingress, with one of them replaced by its next version. */
function ingressJobs(state: StateReader, next?: Job): Job[] {
  const others = state
    .byIndex('jobs', 'ingress', 'yes')
    .filter(({ Namespace, ID }) => Namespace !== next?.Namespace || ID !== next?.ID);
  return next && hasIngressService(next) ? [...others, next] : others;
}

/** Returns the names of the services that a job has now, and that its next version lacks. */
function droppedServices(state: StateReader, next: Job): Set<string> {
  const namesOf = (job: Job | undefined): Set<string> =>
    new Set(job && jobServices(job).map(({ service }) => service.Name));
  return namesOf(state.job(next.Namespace, next.ID)).difference(namesOf(next.Stop ? undefined : next));
}

/** Returns what the routes of jobs can refer to, optionally after a change. */
export function ingressReviewScope(
  state: StateReader,
  keyring: Keyring | undefined,
  { job, settings = ingressSettingsRow(state).Settings }: IngressChange = {},
): IngressReviewScope {
  const jobs = Map.groupBy(ingressJobs(state, job), ({ Namespace, Stop }) => `${Namespace} ${Stop}`);
  const dropped = job && droppedServices(state, job);
  const isGone = (namespace: string, id: string, service: string): boolean =>
    job?.Namespace === namespace && job.ID === id && (job.Stop || dropped?.has(service) === true);
  return {
    settings,
    jobs: (namespace) => jobs.get(`${namespace} false`) ?? [],
    stoppedJobs: (namespace) => jobs.get(`${namespace} true`) ?? [],
    hasInstance: (namespace, of) =>
      ('name' in of
        ? state.servicesByName(namespace, of.name)
        : state
            .servicesInNamespace(namespace)
            .filter(({ Address, Port }) => Address === of.address && Port === of.port)
      ).some(({ JobID, ServiceName }) => !isGone(namespace, JobID, ServiceName)),
    holderOf: (host) => state.get('ingressHosts', host)?.Namespace,
    hasVariable: (namespace, path) => state.get('variables', variableKey(namespace, path)) !== undefined,
    ...(keyring && {
      hasUsers: (namespace: string, path: string) =>
        variableUsers(keyring, state, variableKey(namespace, path)).length > 0,
    }),
  };
}

const routeId = (route: DeclaredIngressRoute): string =>
  `${route.Namespace} ${ingressRouteKey(route)} ${route.JobID}`;

/** Returns the routes of the operator and of the running jobs that forward requests. */
function declaredRoutes(jobs: readonly Job[], settings: IngressSettings): DeclaredIngressRoute[] {
  const ofJobs = jobs.flatMap((job) => (job.Stop ? [] : [...regularIngressRoutes(job, settings).values()]));
  return [...ingressDefinitions(settings).routes, ...ofJobs].filter(({ RedirectTo }) => RedirectTo === '');
}

/** Compares all routes before and after a change, and returns those that are served now and would be closed. */
export function routesClosedBy(state: StateReader, change: IngressChange, keyring?: Keyring): ClosedRoute[] {
  const { job } = change;
  const current = job && state.job(job.Namespace, job.ID);
  const hasTags = [job, current].some((each) => each && hasIngressService(each));
  if (job && !hasTags && droppedServices(state, job).size === 0) return [];
  const after = ingressReviewScope(state, keyring, change);
  const whyClosed = ingressClosedCheck(after, job && !job.Stop && hasIngressService(job) ? job : undefined);
  const closed = declaredRoutes(ingressJobs(state, job), after.settings).flatMap((route) => {
    const reason = route.Policy.Middlewares?.length ? whyClosed(route) : undefined;
    return reason ? [{ route, reason }] : [];
  });
  if (closed.length === 0) return [];
  const before = ingressReviewScope(state, keyring);
  const jobs = ingressJobs(state);
  const wasClosed = ingressClosedCheck(before);
  const wasOutranked = traefikPriorityCheck(jobs, before.settings);
  const earlier = new Map(declaredRoutes(jobs, before.settings).map((route) => [routeId(route), route]));
  const hasBackends = ({ Namespace, JobID, Host, Service: name }: DeclaredIngressRoute): boolean =>
    JobID === '' ||
    (before.holderOf(Host) === Namespace && (name.includes('${') || before.hasInstance(Namespace, { name })));
  return closed.filter(({ route }) => {
    const old = earlier.get(routeId(route));
    return old !== undefined && hasBackends(old) && !wasOutranked(old) && !wasClosed(old);
  });
}

/** Names an ingress route with its owner. */
export const describeRoute = (route: DeclaredIngressRoute): string =>
  `${ingressRouteKey(route)} of ${route.JobID === '' ? `router ${route.Service}` : `job "${route.JobID}" (${route.Namespace})`}`;
