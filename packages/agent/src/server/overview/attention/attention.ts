// SPDX-License-Identifier: MPL-2.0
// Builds a caller's list of issues that need attention.

import type { Attention, AttentionItem } from '@serai/api';
import { zeroTime } from '@serai/api';
import { compareIssues, type DetailSource, type Issue, isIssueActive, toAttentionItem } from './issue.ts';
import { severities } from './kinds.ts';

/** Number of issues in the attention list, unless the caller asks for another. The totals count all of them. */
const defaultItems = 100;
/** Maximum number of issues that a caller can ask for. */
const maxItems = 5_000;
/** Maximum number of listed issues whose placement failure is analyzed. */
const maxDetails = 25;

/** The inputs for building one caller's attention list. */
interface AttentionInput {
  readonly issues: Iterable<Issue>;
  readonly hidden: Attention['Hidden'];
  readonly nowMs: number;
  readonly details: DetailSource;
  /** The number of issues to list, or 0 for the default. */
  readonly limit?: number;
}

/**
 * Merges and sorts the cluster problems that need an operator's attention, and returns them as the Overview.Attention
 * response.
 */
export function attentionOf({ issues, hidden, nowMs, details, limit = 0 }: AttentionInput): Attention {
  const due = folded(issues, nowMs).sort(compareIssues);
  const Totals = Object.fromEntries(
    severities.map((severity) => [severity, due.filter((issue) => issue.severity === severity).length]),
  );
  const Items = due
    .slice(0, limit > 0 ? Math.min(limit, maxItems) : defaultItems)
    .map(
      (issue, at): AttentionItem =>
        toAttentionItem(at < maxDetails && issue.detail ? { ...issue, ...issue.detail(details) } : issue),
    );
  return { Items, Totals, QuietSince: quietSince(issues, nowMs), Hidden: hidden };
}

/** Merges equal issues, such as those of a periodic job's many launches. */
function folded(issues: Iterable<Issue>, nowMs: number): Issue[] {
  const byObject = new Map<string, Issue>();
  for (const issue of issues) {
    if (!isIssueActive(issue, nowMs)) continue;
    const key = JSON.stringify([
      issue.kind,
      issue.object,
      issue.namespace,
      issue.id,
      issue.service,
      issue.what,
    ]);
    const known = byObject.get(key);
    byObject.set(key, known ? joined(known, issue) : issue);
  }
  return [...byObject.values()];
}

function joined(a: Issue, b: Issue): Issue {
  const newest = b.sinceMs > a.sinceMs ? b : a;
  return { ...newest, sinceMs: Math.min(a.sinceMs, b.sinceMs), count: (a.count ?? 1) + (b.count ?? 1) };
}

/** Returns when the most recent resolved issue began. */
function quietSince(issues: Iterable<Issue>, nowMs: number): string {
  let last = 0;
  for (const { goneMs = 0, sinceMs } of issues)
    if (goneMs > 0 && goneMs <= nowMs) last = Math.max(last, sinceMs);
  return last > 0 ? new Date(last).toISOString() : zeroTime;
}
