// SPDX-License-Identifier: MPL-2.0
// Attention issues for ingress routes and names of the cluster network that lead nowhere. They come from the backends
// that the nodes route by, so they hold whatever the cause is.

import type { Allocation, IngressRoute, Job, TaskGroup } from '@serai/api';
import { shellQuote } from '#base';
import { ingressRouteKey, regularIngressRoutes } from '#ingress';
import {
  clusterNamesOf,
  hasFinished,
  isProjectJob,
  isScheduledGroup,
  isServing,
  isStoppedGroup,
  isTerminal,
  readinessOf,
  readinessReason,
  runsOnce,
} from '#model';
import {
  deploymentOfVersion,
  ingressSettingsRow,
  isNameDeclared,
  isTerminalDeployment,
  type StateReader,
} from '#state';
import { ingressNodeDenial } from '../../cluster/ingress-admission.ts';
import { offersFor } from '../../network/name-backends.ts';
import { candidateOf } from '../../services/backends.ts';
import { failingNodeChecks } from '../../services/service-instances.ts';
import { servedUntilMs, shouldServe, wantedSinceMs } from '../status/absence.ts';
import { isNotYetHealthy } from '../status/crashes.ts';
import { currentlyFailingChecksOf } from '../status/failing-checks.ts';
import { type JobView, jobView } from '../status/service.ts';
import { routesText } from './closed-routes.ts';
import { type Issue, onlyService } from './issue.ts';
import { jobIssueSubject, statusCommand } from './job-words.ts';
import { ofKind } from './kinds.ts';

/** How long a route or name may have no backend before it is listed, in milliseconds. A quick restart takes less. */
const unservedGraceMs = 10_000;
/** How long a route or name may have no backend before a notification is sent, in milliseconds. */
const unservedAlertDelayMs = 30_000;

/** Returns the groups of a job that declare a service name or alias, or all if a node has interpolated it. */
function groupsNamed({ TaskGroups }: Job, name: string): readonly TaskGroup[] {
  const found = (TaskGroups ?? []).filter((group) => {
    const { services, aliases } = clusterNamesOf(group);
    return [...services, ...aliases].some((each) => each.toLowerCase() === name.toLowerCase());
  });
  return found.length > 0 ? found : (TaskGroups ?? []);
}

/** Returns when an allocation was last ready, or 0 if it never was. */
function readyUntilMs(state: StateReader, alloc: Allocation): number {
  const rows = state.servicesByAlloc(alloc.ID).flatMap(({ ID }) => state.get('serviceChecks', ID) ?? []);
  const checkedMs = Math.max(0, ...rows.map(({ ServedUntilMs = 0 }) => ServedUntilMs));
  // The attempts of a failing release must not make its outage look new.
  if (isNotYetHealthy(alloc)) return checkedMs;
  if (rows.length === 0 || isTerminal(alloc))
    return alloc.ClientStatus === 'running' ? alloc.ModifyTime / 1e6 : servedUntilMs(alloc);
  const events = Object.values(alloc.TaskStates ?? {}).flatMap(({ Events }) => Events ?? []);
  const restarts = events.filter(({ Type }) => Type === 'Restarting' || Type === 'Restart Signaled');
  return Math.max(checkedMs, ...restarts.map(({ Time }) => Time / 1e6));
}

/** Returns why none of these allocations is ready. */
function causeOf(state: StateReader, job: Job, live: readonly Allocation[]): string {
  for (const { ID, NodeID } of live) {
    const Checks = [
      ...state.checksOfAlloc(ID).map(({ check }) => check),
      ...failingNodeChecks(state, NodeID),
    ];
    const readiness = readinessOf({ Checks });
    if (isServing(readiness)) continue;
    // The name of a Compose service's check is generated.
    if (isProjectJob(job)) return 'no instance passes its health check';
    return `allocation ${ID.slice(0, 8)}: ${readinessReason(readiness, Checks)}`;
  }
  return live.length > 0 ? 'it is starting or restarting' : 'no instance is running';
}

/** Describes the outage of a job's service or alias. It is of low severity during the first start, which is no failure. */
function outageOf({ state, job, allocs }: JobView, name: string): Omit<Issue, 'kind' | 'what'> | undefined {
  const byGroup = Map.groupBy(allocs, ({ TaskGroup }) => TaskGroup);
  const groups = groupsNamed(job, name).filter(
    (group) =>
      group.Count > 0 && !runsOnce(group) && !(group.Run && byGroup.get(group.Name)?.some(hasFinished)),
  );
  if (groups.length === 0) return undefined;
  const own = groups.flatMap(({ Name }) => byGroup.get(Name) ?? []);
  const versions = state.jobVersions(job.Namespace, job.ID);
  const wantedMs = Math.min(...groups.map(({ Name }) => wantedSinceMs(versions, Name)));
  const sinceMs = own.reduce((ms, alloc) => Math.max(ms, readyUntilMs(state, alloc)), wantedMs);
  const deployment = deploymentOfVersion(state, job);
  const hasWorked = versions.some(({ Stable, SubmitTime }) => Stable && SubmitTime / 1e6 >= wantedMs);
  const isDeploying = deployment !== undefined && !isTerminalDeployment(deployment);
  const isStarting =
    !hasWorked && (isDeploying || own.every(({ ClientStatus }) => ClientStatus === 'pending'));
  return {
    ...jobIssueSubject(job),
    service: onlyService(groups.map(({ Name }) => Name)),
    severity: isStarting ? 'low' : 'high',
    why: causeOf(
      state,
      job,
      own.filter((alloc) => !isTerminal(alloc)),
    ),
    next: `check ${isProjectJob(job) ? 'its state' : "the job's allocations"} and health checks`,
    command: statusCommand(job),
    sinceMs,
    fromMs: sinceMs + unservedGraceMs,
    notifyFromMs: sinceMs + unservedAlertDelayMs,
  };
}

/** Whether a group has been given no instances, rather than stopped, as one of a Compose profile is. */
const isScaledToZero = (group: TaskGroup): boolean =>
  group.Count === 0 && !isStoppedGroup(group) && !isScheduledGroup(group);

/** Describes the outage of a route whose groups are scaled to zero or have finished. Visitors get 503 all the same. */
const idleOutage = (job: Job, route: IngressRoute): Omit<Issue, 'kind' | 'what'> => ({
  ...jobIssueSubject(job),
  severity: job.TaskGroups?.some(({ Count }) => Count === 0) ? 'low' : 'high',
  // Somebody has asked for it, so it is shown, but should not wake anybody.
  ...(groupsNamed(job, route.Service).every(isScaledToZero) && {
    severity: 'medium',
    alertSeverity: 'low',
  }),
  why: 'it is scaled to zero, or has exited',
  next: `start it again, or ${isProjectJob(job) ? 'take the project down' : 'stop the job'}`,
  command: statusCommand(job),
  sinceMs: job.SubmitTime / 1e6,
});

/** Whether no backend of a route gets requests, or only those whose checks warn. */
function lackOf({ Backends }: IngressRoute): 'empty' | 'degraded' | undefined {
  const used = (Backends ?? []).filter(({ Problem }) => Problem === '');
  if (used.length === 0) return 'empty';
  return used.every(({ Fallback }) => Fallback === 'degraded') ? 'degraded' : undefined;
}

/** Returns one issue for each service whose routes have no ready backend. */
export function unservedRouteIssues(state: StateReader, routes: readonly IngressRoute[]): Issue[] {
  // Without an ingress, the tags are meant for another proxy.
  if (state.countByIndex('nodes', 'ingress', 'yes') === 0) return [];
  const lacking = routes.filter(
    (route) => route.Problem === '' && route.RedirectTo === '' && !route.Closed && lackOf(route),
  );
  const services = Map.groupBy(
    lacking,
    (route) => `${route.Namespace} ${route.JobID} ${route.Service} ${lackOf(route)}`,
  );
  return [...services.values()].flatMap((same): Issue[] => {
    const job = same[0] && state.job(same[0].Namespace, same[0].JobID);
    if (!job || !shouldServe(job)) return [];
    // A canary's route is empty between deployments.
    const regular = regularIngressRoutes(job, ingressSettingsRow(state).Settings);
    const [main, ...others] = same.filter((route) => regular.has(ingressRouteKey(route)));
    if (!main) return [];
    const outage = outageOf(jobView(state, job), main.Service) ?? idleOutage(job, main);
    const address = routesText(main, others.length);
    const [backend] = main.Backends ?? [];
    if (lackOf(main) === 'degraded')
      return [
        degradedIssue(state, main, {
          ...outage,
          what: `${address} is served only by instances whose checks warn`,
        }),
      ];
    const isFailingComposeCheck =
      backend && isProjectJob(job) && currentlyFailingChecksOf(state, { ID: backend.AllocID }).length > 0;
    const cause = backend &&
      !isFailingComposeCheck && {
        why: `${isProjectJob(job) ? 'instance' : 'allocation'} ${backend.AllocID.slice(0, 8)}: ${backend.Problem}`,
        command: `serai ingress status -namespace=${shellQuote(main.Namespace)} ${shellQuote(main.Host)}`,
      };
    return [{ ...outage, ...cause, kind: 'route-down', what: `No ready instance serves ${address}` }];
  });
}

function degradedIssue(state: StateReader, { Backends }: IngressRoute, outage: Omit<Issue, 'kind'>): Issue {
  const AllocID = Backends?.find(({ Problem }) => Problem === '')?.AllocID ?? '';
  const checks = state.servicesByAlloc(AllocID).flatMap((service) => candidateOf(state, service).checks);
  const sinceMs =
    Date.parse(checks.find(({ Status }) => Status === 'warning')?.Since ?? '') || outage.sinceMs;
  return {
    ...outage,
    kind: 'route-degraded',
    severity: outage.severity === 'low' ? 'low' : 'medium',
    why: readinessReason('degraded', checks),
    command: `serai alloc checks ${AllocID.slice(0, 8)}`,
    sinceMs,
    fromMs: sinceMs + unservedGraceMs,
    notifyFromMs: sinceMs + unservedAlertDelayMs,
  };
}

/** Returns one issue for each group with a name in the cluster network that has no ready instance. */
export function unservedNameIssues(state: StateReader): Issue[] {
  const empty = [...state.list('networkNames')].filter(
    (name) =>
      isNameDeclared(state, name) &&
      !offersFor(state, name.Namespace, name.Name).some(({ row }) => row.Networks.includes(name.Network)),
  );
  const byJob = Map.groupBy(empty, ({ Namespace, JobID }) => state.job(Namespace, JobID));
  return [...byJob].flatMap(([job, rows]) =>
    job && shouldServe(job)
      ? nameIssuesOf(
          jobView(state, job),
          rows.map(({ Name }) => Name),
        )
      : [],
  );
}

function nameIssuesOf(view: JobView, empty: readonly string[]): Issue[] {
  const { job } = view;
  return [...Map.groupBy(empty, (name) => groupsNamed(job, name)[0])].flatMap(([group, names]): Issue[] => {
    const services = group ? clusterNamesOf(group).services.map((name) => name.toLowerCase()) : [];
    // An alias needs all services at once, which no instance has if they are different roles.
    const down = services.every((name) => names.includes(name))
      ? names
      : names.filter((name) => services.includes(name));
    // The shortest is the one that people use.
    const [name] = down.toSorted((a, b) => a.length - b.length);
    const outage = name === undefined ? undefined : outageOf(view, name);
    if (outage?.severity !== 'high') return [];
    return [
      { ...outage, ...ofKind('name-down'), what: `The name ${name} of ${job.ID} has no ready instance` },
    ];
  });
}

/**
 * Returns one issue for each job with routes while no ingress node sends heartbeats. `unreachable` has the time of each
 * such node's last sign of life, by ID. A proxy outlives its agent, so the outage is likely but not certain.
 */
export function ingressOutageIssues(
  state: StateReader,
  routes: readonly IngressRoute[],
  unreachable: ReadonlyMap<string, number>,
): Issue[] {
  const nodes = state.byIndex('nodes', 'ingress', 'yes').filter((node) => !ingressNodeDenial(state, node));
  if (nodes.length === 0 || !nodes.every(({ ID }) => unreachable.has(ID))) return [];
  const served = routes.filter(({ Problem, RedirectTo }) => Problem === '' && RedirectTo === '');
  return [...Map.groupBy(served, ({ Namespace, JobID }) => `${Namespace} ${JobID}`).values()].flatMap(
    ([main, ...others]): Issue[] => {
      const job = main && state.job(main.Namespace, main.JobID);
      if (!main || !job || !shouldServe(job)) return [];
      return [
        {
          ...jobIssueSubject(job),
          kind: 'route-down',
          severity: 'high',
          what: `${routesText(main, others.length)} may be down`,
          why: 'no node that runs the ingress sends heartbeats',
          next: 'bring an ingress node back, or enable the ingress on another node',
          command: 'serai ingress status',
          sinceMs: Math.max(...nodes.map(({ ID }) => unreachable.get(ID) ?? 0)),
        },
      ];
    },
  );
}
