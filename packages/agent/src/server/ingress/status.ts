// SPDX-License-Identifier: MPL-2.0
// Builds the ingress status that a caller may see.

import {
  certificateBeingIssued,
  type IngressCertificateStatus,
  type IngressNodeStatus,
  type IngressRoute,
  type IngressStatus,
} from '@serai/api';
import {
  fallbackIngressHost,
  ingressRouteKey,
  ingressRoutesOfJob,
  nextCertificateStep,
  openIngressPaths,
  regularIngressRoutes,
  unservedTraefikRoutes,
} from '#ingress';
import { type IngressCertificateRow, ingressSettingsRow, type StateReader } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import {
  orderBudgetFreeAtMs,
  type SecureHost,
  secureHosts,
  servedCertificate,
  suppliedCertificateId,
} from './certificates.ts';
import type { IngressContext } from './context.ts';
import { unservedNodeRoutes } from './host-claims.ts';
import { activeIngressNodes } from './nodes.ts';
import { ingressRouteHealth } from './route-health.ts';
import { ingressRoutes } from './routes.ts';

const iso = (ms: number): string => new Date(ms).toISOString();

/** Returns the ingress's routes, certificates and nodes, as far as the caller may read them. */
export function ingressStatus(context: IngressContext, guard: AccessGuard): IngressStatus {
  const state = context.store.snapshot();
  const nowMs = context.clock.nowMs();
  const isListed = guard.listFilter();
  const isVisible = (of: { readonly Namespace: string }): boolean =>
    of.Namespace === '' ? guard.has('operator:read') : isListed(of);
  const routes = ingressRoutes(state);
  const hosts = [...secureHosts(state, routes, nowMs)].filter(
    ([name, { namespace }]) => name !== fallbackIngressHost && isVisible({ Namespace: namespace }),
  );
  const supplied = guard.has('operator:read')
    ? [...state.list('ingressCertificates', { prefix: suppliedCertificateId('') })]
    : [];
  const nodes = nodeStatuses(context, state);
  const hasNodes = activeIngressNodes(state).length > 0;
  const unserved = state
    .byIndex('jobs', 'ingress', 'yes')
    .flatMap((job) => (job.Stop ? [] : unservedTraefikRoutes(job, ingressSettingsRow(state).Settings)))
    .concat(unservedNodeRoutes(state));
  const health = ingressRouteHealth(context, state, routes).map(({ route }) => route);
  const warnings = new Map(openIngressPaths(health).map(({ open, warning }) => [open, warning]));
  const observed = health.map((route): IngressRoute => {
    const Warning = warnings.get(route);
    return {
      ...route,
      ...(Warning !== undefined && { Warning }),
      ...(awaitsCanary(state, route) && { AwaitsCanary: true }),
    };
  });
  return {
    Routes: [...observed, ...unserved].filter(isVisible).map(shownRoute),
    Certificates: [
      ...hosts.map(([name, host]) => hostStatus(state, name, { host, nowMs, hasNodes })),
      ...supplied.map((row) => ({
        ...certificateStatus(row.ID.slice(suppliedCertificateId('').length), row),
        Names: row.Names,
        Problem:
          row.NotAfterMs > nowMs ? '' : 'it has expired and is not served: supply a new one, or delete it',
      })),
    ],
    Nodes: guard.has('node:read') ? nodes : [],
    Serving: nodes.filter(({ Problem }) => Problem === '').length,
  };
}

/** A route of `canary_tags` has no instance between deployments, which is no problem. */
function awaitsCanary(state: StateReader, route: IngressRoute): boolean {
  const job = route.Backends?.length ? undefined : state.job(route.Namespace, route.JobID);
  if (!job || job.Stop || route.Problem !== '' || route.RedirectTo !== '') return false;
  const key = ingressRouteKey(route);
  const settings = ingressSettingsRow(state).Settings;
  if (regularIngressRoutes(job, settings).has(key)) return false;
  return ingressRoutesOfJob(job, settings).some((declared) => ingressRouteKey(declared) === key);
}

/** Leaves out password hashes, and the options of middlewares, which may be an operator's or another job's. */
function shownRoute(route: IngressRoute): IngressRoute {
  const BasicAuth = (route.Policy.BasicAuth ?? []).map((entry) => entry.split(':')[0] ?? '');
  const Middlewares = route.Policy.Middlewares?.map(({ Kind, Name }) => ({ Kind, Name, Options: null }));
  return { ...route, Policy: { ...route.Policy, BasicAuth, ...(Middlewares && { Middlewares }) } };
}

function certificateStatus(Name: string, row: IngressCertificateRow | undefined): IngressCertificateStatus {
  const facts = {
    Source: row?.Source ?? '',
    Serial: row?.Serial ?? '',
    NotAfter: row ? iso(row.NotAfterMs) : null,
  };
  return { Name, Namespace: '', Names: [Name], ...facts, NextAttempt: null, Problem: '' };
}

function hostStatus(
  state: StateReader,
  name: string,
  {
    host,
    nowMs,
    hasNodes,
  }: { readonly host: SecureHost; readonly nowMs: number; readonly hasNodes: boolean },
): IngressCertificateStatus {
  const served = servedCertificate(state, name, host);
  const status = {
    ...certificateStatus(name, served),
    Namespace: host.namespace,
    Names: host.wildcard && !host.supplied ? host.wildcard.Names : [name],
  };
  if (host.isPaused) return status;
  const row = state.get('ingressCertificates', name);
  if (host.coveredBy !== '')
    return {
      ...status,
      Problem:
        (host.wildcard ?? row)?.Source === 'acme' ? '' : `waiting for the certificate of ${host.coveredBy}`,
    };
  const step = nextCertificateStep(row, host, nowMs);
  const dueMs = step.action === 'check' ? (row?.RenewAtMs ?? 0) : step.atMs;
  const freeMs = step.action === 'order' ? orderBudgetFreeAtMs(state, name, { host, nowMs }) : 0;
  const isRenewal = row?.Directory === host.directory;
  const isWanted = !row || (host.directory !== '' && (!isRenewal || row.RenewAtMs <= nowMs));
  const Problem =
    (hasNodes ? '' : 'no ingress node is up: enable the ingress on a client') ||
    host.obstacle ||
    (freeMs > Math.max(nowMs, dueMs) ? "waiting, so that orders stay within the CA's rate limits" : '') ||
    row?.Problem ||
    certificateBeingIssued;
  return { ...status, NextAttempt: iso(Math.max(dueMs, freeMs, nowMs)), Problem: isWanted ? Problem : '' };
}

function nodeStatuses({ ingressNodes }: IngressContext, state: StateReader): IngressNodeStatus[] {
  return state.byIndex('nodes', 'ingress', 'yes').map((node) => ({
    ID: node.ID,
    Name: node.Name,
    Address: node.Attributes?.['unique.network.ip-address'] ?? '',
    Problem:
      ingressNodeDenial(state, node)?.text ??
      (node.Status === 'ready' ? ingressNodes.get(node.ID)?.problem : `the node is ${node.Status}`) ??
      'its agent is not reporting; it serves the last routes that it received',
  }));
}
