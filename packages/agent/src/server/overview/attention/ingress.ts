// SPDX-License-Identifier: MPL-2.0
// Attention issues for the ingress's nodes and certificates.

import { dayMs, shellQuote } from '#base';
import { acmeChallengesFor, stagingAcmeDirectory } from '#ingress';
import { backdateMs } from '#pki';
import { type IngressCertificateRow, ingressSettingsRow, type StateReader } from '#state';
import {
  orderBudgetFreeAtMs,
  type SecureHost,
  secureHosts,
  suppliedCertificateId,
} from '../../ingress/certificates.ts';
import { activeIngressNodes, type IngressNodes } from '../../ingress/nodes.ts';
import { ingressRoutes } from '../../ingress/routes.ts';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';

/** How long an ingress node may have a problem before it is reported, in milliseconds. A restart of its agent takes less. */
const ingressGraceMs = 20_000;

/** Returns problems for the attention list: ingress nodes that are up but report a failure, such as a port that is in use. */
export function ingressNodeIssues(state: StateReader, reports: Pick<IngressNodes, 'get'>): readonly Issue[] {
  return activeIngressNodes(state).flatMap(({ ID, Name }): Issue[] => {
    const report = reports.get(ID);
    if (!report?.problem) return [];
    return [
      {
        ...ofKind('ingress-failing'),
        object: 'node',
        id: ID,
        name: Name,
        what: `The ingress on ${Name} has a problem`,
        why: report.problem,
        next: "fix the cause on that node; its agent's log has the details",
        command: 'serai ingress status',
        sinceMs: report.failingSinceMs,
        fromMs: report.failingSinceMs + ingressGraceMs,
      },
    ];
  });
}

/** Splits an issue into a warning and, for the last sixth of the certificate's lifetime or its last week, an alarm. */
function escalating(issue: Omit<Issue, 'severity'>, row: IngressCertificateRow): Issue[] {
  const alarmMs = row.NotAfterMs - Math.min(7 * dayMs, (row.NotAfterMs - row.NotBeforeMs) / 6);
  const base = { ...issue, untilMs: row.NotAfterMs };
  return [
    { ...base, severity: 'medium', goneMs: alarmMs },
    { ...base, severity: 'high', fromMs: alarmMs },
  ];
}

/** What has to be true for each ACME challenge to succeed. */
const challengeNeeds: Readonly<Record<string, string>> = {
  'dns-01': 'the DNS provider or hook publishes the TXT record',
  'http-01': 'the CA reaches port 80 of the name',
  'tls-alpn-01': 'the CA reaches port 443 of the name',
};

function orderAdvice(state: StateReader, name: string, { obstacle }: SecureHost): string {
  if (obstacle !== '') return 'configure a DNS provider or a DNS hook, or supply a wildcard certificate';
  const needs = acmeChallengesFor(name, ingressSettingsRow(state).Settings).map(
    (type) => challengeNeeds[type],
  );
  return `check that the servers can reach the CA, and that ${needs.join(', or ')}`;
}

/** Describes a host whose certificate is from Let's Encrypt's staging CA. @param problem why its last order failed */
function stagingIssue(
  name: string,
  { directory }: SecureHost,
  problem: string,
): Pick<Issue, 'severity' | 'what' | 'why'> & Partial<Issue> {
  const what = `${name} has a staging certificate, which browsers don't trust`;
  if (directory !== stagingAcmeDirectory)
    return { severity: 'medium', what, why: problem || 'the new CA has not issued one yet' };
  return {
    severity: 'medium',
    what,
    why: "the ACME CA is Let's Encrypt's staging environment",
    next: 'have an operator switch to the production CA',
    command: 'serai ingress configure -acme=letsencrypt',
  };
}

/** Returns why the DNS provider did not publish the record of a certificate's last order, if that failed. */
function providerProblem({ Problem, ChallengeProblems }: IngressCertificateRow): string | undefined {
  const problem = ChallengeProblems?.['dns-01'];
  return problem && Problem.includes(problem) && !/^the (CA|authorization) /.test(problem)
    ? problem
    : undefined;
}

/** Returns one issue for all the certificates that the DNS provider keeps from being issued, if there are any. */
export function dnsProviderIssues(provider: string, rows: readonly IngressCertificateRow[]): Issue[] {
  const failing = rows.filter(providerProblem);
  const [first] = failing;
  if (!first) return [];
  const more = failing.length > 1 ? ` and ${failing.length - 1} more` : '';
  return [
    {
      ...ofKind('ingress-dns-provider'),
      id: provider,
      name: provider,
      object: 'ingress',
      what: `The DNS provider ${provider} fails, so no certificate is issued for ${first.ID}${more}`,
      why: providerProblem(first) ?? '',
      next: "check the provider's credentials, and that they may change the zone of these names",
      command: 'serai ingress configure -dns-credentials=<file>',
      sinceMs: Math.min(...failing.map(({ FailingSinceMs }) => FailingSinceMs)),
    },
  ];
}

/** Returns problems for the attention list: published hosts whose ACME certificate is missing or was not renewed. That of the web UI has no namespace. */
export function ingressHostIssues(state: StateReader, nowMs: number): readonly Issue[] {
  const { DNSProvider } = ingressSettingsRow(state).Settings;
  const ofProvider: IngressCertificateRow[] = [];
  const issues = [...secureHosts(state, ingressRoutes(state), nowMs)].flatMap(([name, host]): Issue[] => {
    const row = state.get('ingressCertificates', name);
    const claim = state.get('ingressHosts', name);
    if (!row || host.supplied || host.coveredBy !== '' || host.directory === '') return [];
    const shared = DNSProvider && host.obstacle === '' ? providerProblem(row) : undefined;
    if (shared) ofProvider.push(row);
    const failure = host.obstacle || row.Problem;
    const isWaiting =
      failure === '' &&
      row.Directory !== host.directory &&
      orderBudgetFreeAtMs(state, name, { host, nowMs }) > nowMs;
    const why = shared ?? (isWaiting ? "its order is waiting, to stay within the CA's rate limits" : failure);
    const issue = {
      kind: 'ingress-certificate' as const,
      ...(claim
        ? ({ object: 'job', namespace: claim.Namespace, id: claim.JobID, name: claim.JobID } as const)
        : ({ object: 'certificate', id: row.Serial, name } as const)),
      next: shared ? "have an operator check the DNS provider's credentials" : orderAdvice(state, name, host),
      command: `serai ingress status -namespace=${shellQuote(claim?.Namespace ?? '*')} ${shellQuote(name)}`,
      sinceMs: row.FailingSinceMs || row.NotBeforeMs + (row.Source === 'local' ? backdateMs : 0),
      ...(isWaiting && {
        next: 'wait up to three hours, or have an operator request it now',
        command: `serai ingress certificate renew ${shellQuote(name)}`,
      }),
    };
    if (row.Directory === stagingAcmeDirectory) return [{ ...issue, ...stagingIssue(name, host, why) }];
    if (row.Source !== 'acme')
      return why === '' || shared
        ? []
        : [
            {
              ...issue,
              severity: 'medium',
              what: `${name} has no publicly trusted certificate`,
              why,
            },
          ];
    // Without a failure, as when no ingress node is up, it is reported once the renewal is clearly overdue.
    const fromMs = why === '' ? row.NotAfterMs - (row.NotAfterMs - row.NotBeforeMs) / 12 : 0;
    const what = `The certificate of ${name} was not renewed`;
    // The provider's issue replaces the warning, but not the alarm before the certificate expires.
    return escalating({ ...issue, what, why: why || 'no order has been placed' }, row)
      .filter(({ severity }) => !shared || severity === 'high')
      .map((each) => ({
        ...each,
        fromMs: Math.max(fromMs, each.fromMs ?? 0),
      }))
      .filter((each) => each.fromMs < (each.goneMs ?? Number.POSITIVE_INFINITY));
  });
  return [...issues, ...dnsProviderIssues(DNSProvider ?? '', ofProvider)];
}

/** Returns problems for the attention list: certificates that were supplied to the ingress and expire soon. */
export function suppliedCertificateIssues(state: StateReader): readonly Issue[] {
  return [...state.list('ingressCertificates', { prefix: suppliedCertificateId('') })].flatMap((row) => {
    const name = row.ID.slice(suppliedCertificateId('').length);
    const issue: Omit<Issue, 'severity'> = {
      kind: 'ingress-certificate-expires',
      object: 'certificate',
      id: row.Serial,
      name,
      what: `The ingress certificate ${name} expires soon`,
      why: 'it was supplied by an operator, so it is not renewed automatically',
      next: 'supply a new one, or run "serai ingress certificate renew" for each of its hosts, and delete it once "serai ingress status" shows no problem',
      command: `serai ingress certificate put ${name} <chain.pem> <key.pem>`,
      sinceMs: row.NotBeforeMs,
      fromMs: Math.max(row.RenewAtMs, row.NotAfterMs - 30 * dayMs),
    };
    return escalating(issue, row);
  });
}
