// SPDX-License-Identifier: MPL-2.0
import type { IngressSettings, Job } from '@serai/api';
import {
  type DeclaredIngressRoute,
  ingressForeignTagWarnings,
  ingressHostProblem,
  ingressJobProblems,
  ingressRouteKey,
  ingressRoutesOfJob,
  maxIngressRoutes,
  needsHostReservation,
  operatorHostProblem,
  publishedServices,
  reviewIngressJob,
} from '#ingress';
import { isProjectJob, noIngressNodeWarning, notInEffect } from '#model';
import { hasIngressService, ingressSettingsRow, type StateReader } from '#state';
import { ingressNodeDenial } from '../../cluster/ingress-admission.ts';
import { ingressReviewScope } from '../ingress-previews.ts';
import type { AdmissionInput, AdmissionRule } from '../rule.ts';

/** Maximum number of ingress errors, and of each kind of warning, that are reported for one job. */
const maxIngressErrors = 20;

/** Something that keeps a job's routes from working as written. */
interface Finding {
  readonly text: string;
  readonly kind: keyof typeof verdicts;
}

type Verdict = 'reject' | 'not-in-effect' | 'warn';

/** What a finding leads to if it is new, and if the stored version of the job has it too. */
const verdicts = {
  invalid: { added: 'reject', stored: 'reject' },
  /** A route without a guard leads past a login or an allow list. */
  open: { added: 'reject', stored: 'warn' },
  /** What the route lacks, such as an ingress node or a variable, may come later. */
  unserved: { added: 'not-in-effect', stored: 'not-in-effect' },
  /** The tags may be meant for another proxy, or the cause lies in another job. */
  suspect: { added: 'not-in-effect', stored: 'warn' },
  note: { added: 'warn', stored: 'warn' },
} as const satisfies Record<string, Record<'added' | 'stored', Verdict>>;

/**
 * Job admission rule: checks `ingress.*` tags, the ports that they publish, that their hosts are free, and that no route
 * leads past a guard. A job with a route that no ingress serves is stored, and its warning says so.
 */
export const ingressRule: AdmissionRule = {
  name: 'ingress',
  skipForDerivedJobs: true,
  check: checkIngress,
};

type Cluster = Pick<AdmissionInput, 'state' | 'keyring'>;

/** Applies the ingress rule to a job, which may also be a stored version. */
export function checkIngress(job: Job, cluster: Cluster): Record<'errors' | 'warnings', string[]> {
  const found = [...findingsOf(job, cluster)];
  const stored = found.some(({ kind }) => verdicts[kind].added !== verdicts[kind].stored)
    ? cluster.state.job(job.Namespace, job.ID)
    : undefined;
  const known = new Set(stored && findingsOf(stored, cluster).map(({ text }) => text));
  const texts = (verdict: Verdict): string[] => {
    const own = found.filter(
      ({ text, kind }) => verdicts[kind][known.has(text) ? 'stored' : 'added'] === verdict,
    );
    return [...new Set(own.map(({ text }) => text))].slice(0, maxIngressErrors);
  };
  return {
    errors: texts('reject'),
    warnings: [...texts('not-in-effect').map(notInEffect), ...texts('warn')],
  };
}

function* findingsOf(job: Job, { state, keyring }: Cluster): Generator<Finding> {
  const settings = ingressSettingsRow(state).Settings;
  const hasNodes = state.byIndex('nodes', 'ingress', 'yes').some((node) => !ingressNodeDenial(state, node));
  // Without an ingress node, tags other than the ingress's own are for another proxy.
  const foreign = hasNodes ? 'suspect' : 'note';
  for (const text of ingressJobProblems(job, settings)) yield { text, kind: 'invalid' };
  for (const text of ingressForeignTagWarnings(job)) yield { text, kind: foreign };
  if (!hasIngressService(job)) return;

  const native = new Set(
    publishedServices(job, settings).flatMap(({ service, isNative }) => (isNative ? service.Name : [])),
  );
  const routes = ingressRoutesOfJob(job, settings);
  const { own = [], traefik = [] } = Object.groupBy(routes, ({ Service }) =>
    native.has(Service) ? 'own' : 'traefik',
  );
  if (!hasNodes && routes.length > 0)
    yield { text: noIngressNodeWarning, kind: own.length > 0 ? 'unserved' : 'note' };
  for (const text of conflictsOf(state, job, { routes: own, settings })) yield { text, kind: 'invalid' };
  for (const text of conflictsOf(state, job, { routes: traefik, settings })) yield { text, kind: foreign };

  for (const { service, text, isFailure, bypass } of reviewIngressJob(
    job,
    ingressReviewScope(state, keyring),
  )) {
    const line = `service "${service}": ${text}`;
    if (bypass)
      yield { text: line, kind: bypass === 'route' && (hasNodes || native.has(service)) ? 'open' : foreign };
    else if (isFailure) yield { text: line, kind: native.has(service) ? 'unserved' : foreign };
    else yield { text: line, kind: 'note' };
  }
}

/** Compares some of a job's routes with the owners of their hosts, and with the other jobs of its namespace. */
function* conflictsOf(
  state: StateReader,
  job: Job,
  {
    routes,
    settings,
  }: { readonly routes: readonly DeclaredIngressRoute[]; readonly settings: IngressSettings },
): Generator<string> {
  if (routes.length === 0) return;
  const needsReservation = needsHostReservation(job);
  for (const host of new Set(routes.map(({ Host }) => Host))) {
    const holder = state.get('ingressHosts', host)?.Namespace;
    const problem =
      operatorHostProblem(host, settings) ??
      ingressHostProblem(host, { namespace: job.Namespace, holder, needsReservation, settings });
    if (problem) yield problem;
  }
  const own = new Set(routes.map(ingressRouteKey));
  let count = ingressRoutesOfJob(job, settings).length;
  for (const other of state.byIndex('jobs', 'ingress', 'yes')) {
    if (other.Namespace !== job.Namespace || other.ID === job.ID) continue;
    const others = ingressRoutesOfJob(other, settings);
    const same = other.Stop ? undefined : others.map(ingressRouteKey).find((key) => own.has(key));
    if (same)
      yield `job "${other.ID}" publishes ${same} already: stop that job, or use another host or path${renameAdvice(state, job, other)}`;
    count += others.length;
  }
  if (count > maxIngressRoutes)
    yield `the namespace would have more than ${maxIngressRoutes} ingress routes (hosts times paths): remove some, or purge stopped jobs`;
}

/** Returns advice for a new Compose project that may be `other` under a new name, and would start without its data. */
function renameAdvice(state: StateReader, job: Job, other: Job): string {
  if (!isProjectJob(job) || !isProjectJob(other) || state.job(job.Namespace, job.ID)) return '';
  return `. If you renamed that project or its directory, keep its data with "name: ${other.Meta?.['compose_project']}" at the top of the Compose file instead`;
}
