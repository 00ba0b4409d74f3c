// SPDX-License-Identifier: MPL-2.0
// Runs all security checks and computes the score.

import type { PostureFinding, PostureReport } from '@serai/api';
import type { ClusterFacts, SecurityCheck, SecurityNote, Severity } from './check.ts';
import { accessChecks } from './checks/access.ts';
import { composeChecks } from './checks/compose-secrets.ts';
import { hostChecks } from './checks/hosts.ts';
import { jobChecks } from './checks/jobs.ts';
import { machineChecks } from './checks/machines.ts';
import { meshChecks } from './checks/mesh.ts';
import { postureNotes } from './checks/notes.ts';
import { runningTaskChecks } from './checks/running-tasks.ts';
import { sandboxChecks } from './checks/sandbox.ts';
import { tenantChecks } from './checks/tenants.ts';
import { transportChecks } from './checks/transport.ts';
import { unfinishedChecks } from './checks/unfinished.ts';

/** All checks that the cluster security audit runs. */
export const postureChecks: readonly SecurityCheck[] = [
  ...transportChecks,
  ...accessChecks,
  ...tenantChecks,
  ...machineChecks,
  ...hostChecks,
  ...sandboxChecks,
  ...runningTaskChecks,
  ...jobChecks,
  ...composeChecks,
  ...meshChecks,
  ...unfinishedChecks,
];

/** The severities of security findings, from highest to lowest. */
export const severities: readonly Severity[] = ['high', 'medium', 'low'];
/** The points out of 100 that a failed check costs, regardless of its number of findings. */
const costs: Readonly<Record<Severity, number>> = { high: 20, medium: 7, low: 1 };

/** Maximum number of findings reported for one security check. Further ones are only counted. */
const maxFindings = 100;

/** Runs all security checks, and returns the findings by severity with an overall score. */
export function postureReport(facts: ClusterFacts): PostureReport {
  const Findings = postureChecks.flatMap((check) => findingsOf(check, check.severity, facts));
  Findings.sort(bySeverity);
  return {
    Region: facts.region,
    Time: new Date(facts.nowMs).toISOString(),
    Score: scoreOf(Findings),
    Checks: postureChecks.length,
    Agents: facts.agents.length,
    Findings,
    Notes: postureNotes.flatMap((note) => findingsOf(note, 'note', facts)),
  };
}

function bySeverity(a: PostureFinding, b: PostureFinding): number {
  return severities.indexOf(a.Severity as Severity) - severities.indexOf(b.Severity as Severity);
}

function findingsOf(check: SecurityNote, severity: Severity | 'note', facts: ClusterFacts): PostureFinding[] {
  const found = check.find(facts).map((weakness) => ({
    Check: check.id,
    Severity: weakness.severity ?? severity,
    Title: check.title,
    Where: weakness.where,
    What: weakness.what,
    Why: check.why,
    Fix: weakness.fix,
    Safe: weakness.safe === true,
  }));
  // The least severe ones are left out, so that the limit affects neither the score nor `-fail`.
  found.sort(bySeverity);
  const omitted = found[maxFindings];
  if (!omitted) return found;
  const rest = { ...omitted, Where: `${found.length - maxFindings} more`, What: 'the same' };
  return [...found.slice(0, maxFindings), rest];
}

/** Computes the security score from 0 to 100, where 100 means no findings. */
export function scoreOf(findings: readonly PostureFinding[]): number {
  const worst = new Map<string, number>();
  for (const { Check: id, Severity } of findings)
    worst.set(id, Math.max(worst.get(id) ?? 0, costs[Severity as Severity]));
  return Math.max(0, 100 - [...worst.values()].reduce((sum, cost) => sum + cost, 0));
}
