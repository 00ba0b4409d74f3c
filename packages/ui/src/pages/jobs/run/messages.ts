// SPDX-License-Identifier: MPL-2.0
// Turns job file errors into editor diagnostics, and plans into summaries. Pure.

import { type AllocMetric, isNamedLikeSecret, type JobPlanResult } from '@serai/api';
import { readableErrors } from '../../../strings/error-list.ts';
import { jobEditorStrings as strings } from '../../../strings/jobs.ts';
import type { Diagnostic } from '../../../widgets/editor/index.ts';

/**
 * The errors in a job submitted in the web UI, split into those in the job file, those in its variables and one without
 * a position.
 */
export interface JobErrors {
  readonly source: readonly Diagnostic[];
  readonly variables: readonly Diagnostic[];
  /** An error without a position. */
  readonly other: string;
}

const none: JobErrors = { source: [], variables: [], other: '' };

/** Replaces the server's advice for an unset variable, which names CLI flags. */
function forBrowser(message: string): string {
  const name = /^Unset variable ("[^"]+")/.exec(message)?.[1];
  return name === undefined ? message : strings.unsetVariable(name);
}

/** Extracts diagnostics from a parse error such as `Failed to parse job: job:4,5-10: Invalid expression; …`. */
export function parseJobErrors(text: string): JobErrors {
  const found = [...text.matchAll(/\b(job|variables):(\d+),(\d+)(?:-[\d,]+)?: ([^\n]+)/g)].map(
    ([, where, line, column, message = '']) => ({
      where,
      mark: { line: Number(line), column: Number(column), message: forBrowser(message) },
    }),
  );
  if (found.length === 0) return { ...none, other: readableErrors(text.trim()) };
  const of = (name: string): Diagnostic[] =>
    found.filter(({ where }) => where === name).map(({ mark }) => mark);
  return { source: of('job'), variables: of('variables'), other: '' };
}

/** Converts a JSON syntax error into a diagnostic. Browsers report either an offset or a line and column. */
export function jsonSyntaxErrors(source: string, message: string): JobErrors {
  const [, line, column] = /line (\d+) column (\d+)/.exec(message) ?? [];
  if (line) return { ...none, source: [{ line: Number(line), column: Number(column), message }] };
  const position = /position (\d+)/.exec(message)?.[1];
  const before = source.slice(0, position === undefined ? source.length : Number(position)).split('\n');
  return {
    ...none,
    source: [{ line: before.length, column: (before.at(-1)?.length ?? 0) + 1, message }],
  };
}

/** Summarizes a plan for each task group, such as `3 to create, 2 to replace`. */
export function summarizePlan(plan: JobPlanResult): readonly (readonly [group: string, text: string])[] {
  return Object.entries(plan.Annotations?.DesiredTGUpdates ?? {}).map(([group, updates]) => {
    const summary = Object.entries(strings.effects).flatMap(([name, say]) => {
      const count = updates[name as keyof typeof updates] ?? 0;
      return count > 0 ? [say(count)] : [];
    });
    return [group, summary.join(', ') || strings.noEffects] as const;
  });
}

/** Explains a placement failure, most common reason first: `12 nodes: memory exhausted; 9 nodes: excluded by …`. */
export function describePlacementFailure(metric: AllocMetric): string {
  if (metric.WaitingFor) return metric.WaitingFor.Message;
  const pluralize = (
    counts: Readonly<Record<string, number>> | null,
    say: (name: string) => string,
  ): Said[] => Object.entries(counts ?? {}).map(([name, count]) => ({ count, text: say(name) }));
  const summary = [
    ...pluralize(metric.DimensionExhausted, (name) => strings.exhausted(name)),
    ...pluralize(metric.ConstraintFiltered, (name) => strings.filtered(name)),
    ...pluralize(metric.ClassFiltered, (name) => strings.filtered(name)),
  ].sort((a, b) => b.count - a.count);
  if (metric.QuotaExhausted?.length) return strings.quotaExhausted(metric.QuotaExhausted);
  if (summary.length === 0) return metric.NodesEvaluated === 0 ? strings.noNodes : strings.noReason;
  return summary.map(({ count, text }) => `${strings.nodes(count)}: ${text}`).join('; ');
}

interface Said {
  readonly count: number;
  readonly text: string;
}

const secretFormats = /AKIA[0-9A-Z]{16}|-----BEGIN [A-Z ]*PRIVATE KEY-----|\bgh[pousr]_[A-Za-z0-9]{30,}/i;
const literalAssignment = /\b(\w+)"?\s*=\s*"([^"\s{}]{8,})"/g;

/** Whether a job file appears to contain a password, private key or access token. */
export const containsSecret = (text: string): boolean =>
  secretFormats.test(text) ||
  [...text.matchAll(literalAssignment)].some(([, name = '', value = '']) => isNamedLikeSecret(name, value));

/** Returns the variables that a job file marks `sensitive` and that neither its variable file nor its flags set. */
export function unsetSensitiveVariables(draft: {
  readonly source: string;
  readonly variables: string;
  readonly flags: Readonly<Record<string, string>> | null;
}): string[] {
  const assigned = [...draft.variables.matchAll(/(?:^|[{,])[ \t]*"?([\w-]+)"?[ \t]*[=:]/gm)].map(
    ([, name]) => name,
  );
  const given = new Set([...assigned, ...Object.keys(draft.flags ?? {})]);
  return draft.source
    .split(/^[ \t]*variable[ \t]+/m)
    .slice(1)
    .flatMap((block) => {
      const name = /^"?([\w-]+)/.exec(block)?.[1];
      return name && !given.has(name) && /\bsensitive[ \t]*=[ \t]*true\b/.test(block) ? [name] : [];
    });
}

/** One failed Sentinel policy in a job's errors or warnings. */
export interface PolicyFailure {
  readonly policy: string;
  /** The line of the policy that failed, if known. */
  readonly line: number | undefined;
  readonly description: string;
  readonly message: string;
  /** What the policy printed. */
  readonly output: string;
  /** The rule trace, which may contain values from the job. */
  readonly trace: string;
}

/** Splits the server's error or warning text into its Sentinel policy failures and the text before them. */
export function parsePolicyFailures(text: string): {
  readonly rest: string;
  readonly failures: readonly PolicyFailure[];
} {
  const [rest = '', ...parts] = text.split(/(?:\* )?([a-zA-Z0-9-]+) : Result: false[^\n]*\n/);
  const failures = parts.flatMap((policy, at) => {
    if (at % 2 === 1) return [];
    const report = parts[at + 1] ?? '';
    const [described = '', description = ''] = /^\s*Description: (.*)/.exec(report) ?? [];
    const [printed = '', output = ''] =
      /\nPrint messages:\n(.*?)(?=\n\n[A-Z]+ - [\w-]+:\d|$)/s.exec(report) ?? [];
    const [first = '', ...trace] = report.replace(described, '').replace(printed, '').trim().split('\n');
    const [, errorLine, message = first] = /^[\w-]+:(\d+):\d+: (.*)/.exec(first) ?? [];
    // The trace ends with the innermost expression that was false.
    const line = errorLine ?? [...trace.join('\n').matchAll(/FALSE - [\w-]+:(\d+):/g)].at(-1)?.[1];
    return [
      {
        policy,
        line: line === undefined ? undefined : Number(line),
        description,
        message,
        output: output.trim(),
        trace: trace.join('\n').trim(),
      },
    ];
  });
  const isOnlyCount = failures.length > 0 && /^[^\n]*\d+ (errors? occurred|warnings?):$/.test(rest.trim());
  return { rest: isOnlyCount ? '' : rest.trim(), failures };
}
