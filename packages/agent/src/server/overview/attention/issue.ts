// SPDX-License-Identifier: MPL-2.0
// The internal form of an issue that needs an operator's attention.

import { type AttentionItem, make, AttentionItem as Schema, zeroTime } from '@serai/api';
import { shellQuote } from '#base';
import { type IssueKind, type Severity, severities, suppressionOf } from './kinds.ts';

/** A problem that needs an operator's attention: what is wrong, why, and the next step. */
export interface Issue {
  readonly kind: IssueKind;
  readonly severity: Severity;
  readonly object:
    | 'job'
    | 'node'
    | 'datacenter'
    | 'server'
    | 'token'
    | 'certificate'
    | 'authority'
    | 'git-source'
    | 'image'
    | 'ingress'
    | 'operation'
    | 'backup';
  readonly namespace?: string;
  readonly id: string;
  readonly name: string;
  /** The Compose service or the job's group, if the issue is about a single one. */
  readonly service?: string | undefined;
  /** The group of a service that has a fault of its own. Routes and names belong to groups. */
  readonly group?: string;
  /** Distinguishes the issues of one kind that an object can have at once, such as the ID of a condition. */
  readonly part?: string;
  /** The key of its alert, if issues of several kinds stand for the same problem. */
  readonly cause?: string;
  readonly what: string;
  readonly why: string;
  readonly next: string;
  readonly command?: string;
  readonly lastLines?: NonNullable<AttentionItem['LastLines']>;
  readonly sinceMs: number;
  /** The expiration or deadline, if there is one. */
  readonly untilMs?: number;
  readonly count?: number;
  /** The period in which the issue is reported, so that it can be cached as time passes. */
  readonly fromMs?: number;
  readonly goneMs?: number;
  /** No notification is sent before this time, because the problem often ends by itself or is being handled. */
  readonly notifyFromMs?: number;
  /** The severity of its notification, if that is lower. */
  readonly alertSeverity?: Issue['severity'];
  /** Computes expensive details, only for issues that are displayed. */
  readonly detail?: (state: DetailSource) => Partial<Pick<Issue, 'why' | 'next' | 'command'>>;
}

/** Supplies the expensive details of issues. */
export interface DetailSource {
  /** Returns the cause and next step for a task group that can't be placed. */
  placement(namespace: string, jobId: string, group: string): Pick<Issue, 'why' | 'next' | 'command'>;
  /** Lists the volumes of a node with their last backups, or returns ''. */
  volumesOn(nodeId: string): string;
}

/** Returns the advice for a machine that doesn't respond. Its removal can't be undone, so that comes last. */
export const downMachineAdvice = (name: string): Pick<Issue, 'next' | 'command'> => ({
  next: `start the machine and run this command there, or restore its network. Only if it is gone for good, run "serai node remove ${shellQuote(name)}"`,
  command: 'serai up',
});

/** Returns the service of an issue that is about these, or undefined if they are several. */
export const onlyService = (names: readonly (string | undefined)[]): string | undefined =>
  new Set(names).size === 1 ? names[0] : undefined;

/** Whether a cluster problem should be listed as needing an operator's attention at this time. */
export function isIssueActive({ fromMs = 0, goneMs = Infinity }: Issue, nowMs: number): boolean {
  return fromMs <= nowMs && nowMs < goneMs;
}

/** Whether one of `causes`, which are issues of the same job, suppresses an issue by the table of kinds. */
export function isSuppressed(
  { kind, service }: Pick<Issue, 'kind' | 'service'>,
  causes: readonly Issue[],
): boolean {
  const rule = suppressionOf(kind);
  if (!rule) return false;
  return causes.some((cause) => {
    if (!rule.kinds.includes(cause.kind) || (rule.onlyHigh && cause.severity !== 'high')) return false;
    const isAbout = {
      service: cause.service === service,
      group: service !== undefined && cause.group === service,
      job: cause.service === undefined,
    };
    return rule.about?.some((subject) => isAbout[subject]) ?? true;
  });
}

/** Sorts the problems that need an operator's attention by severity, then by nearest deadline, then newest first. */
export function compareIssues(a: Issue, b: Issue): number {
  return (
    severities.indexOf(a.severity) - severities.indexOf(b.severity) ||
    (a.untilMs ?? Infinity) - (b.untilMs ?? Infinity) ||
    b.sinceMs - a.sinceMs ||
    (a.id < b.id ? -1 : 1)
  );
}

const iso = (ms: number | undefined): string =>
  ms === undefined || !(ms > 0) ? zeroTime : new Date(ms).toISOString();

/** Converts a cluster problem that needs an operator's attention to an item of the Overview.Attention response. */
export function toAttentionItem(issue: Issue): AttentionItem {
  return make(Schema, {
    Kind: issue.kind,
    Severity: issue.severity,
    Object: issue.object,
    Namespace: issue.namespace ?? '',
    ID: issue.id,
    Name: issue.name,
    Service: issue.service ?? '',
    What: issue.what,
    Why: issue.why,
    Next: issue.next,
    Command: issue.command ?? '',
    ...(issue.lastLines && { LastLines: issue.lastLines }),
    Since: iso(issue.sinceMs),
    Until: iso(issue.untilMs),
    Count: issue.count ?? 1,
  });
}
