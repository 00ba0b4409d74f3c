// SPDX-License-Identifier: MPL-2.0
// What the agent says of a job file, at its place; and what a plan would do, in words. Pure.

import type { AllocMetric, JobPlanResult } from '@serai/api';
import { runTexts as texts } from '../../../strings/jobs.ts';
import type { Mark } from '../../../widgets/editor/index.ts';

export interface Complaints {
  readonly source: readonly Mark[];
  readonly variables: readonly Mark[];
  /** what has no place */
  readonly other: string;
}

const none: Complaints = { source: [], variables: [], other: '' };

/** `Failed to parse job: job:4,5-10: Invalid expression; …` and the line that it quotes. */
export function complaintsOf(text: string): Complaints {
  const found = [...text.matchAll(/\b(job|variables):(\d+),(\d+)(?:-[\d,]+)?: ([^\n]+)/g)].map(
    ([, where, line, column, message = '']) => ({
      where,
      mark: { line: Number(line), column: Number(column), message },
    }),
  );
  if (found.length === 0) return { ...none, other: text.trim() };
  const of = (name: string): Mark[] => found.filter(({ where }) => where === name).map(({ mark }) => mark);
  return { source: of('job'), variables: of('variables'), other: '' };
}

/** Where JSON breaks off: browsers say a position or a line. */
export function jsonComplaint(source: string, message: string): Complaints {
  const [, line, column] = /line (\d+) column (\d+)/.exec(message) ?? [];
  if (line) return { ...none, source: [{ line: Number(line), column: Number(column), message }] };
  const position = /position (\d+)/.exec(message)?.[1];
  const before = source.slice(0, position === undefined ? source.length : Number(position)).split('\n');
  return {
    ...none,
    source: [{ line: before.length, column: (before.at(-1)?.length ?? 0) + 1, message }],
  };
}

/** `3 start, 2 are replaced` for each group. */
export function effectsOf(plan: JobPlanResult): readonly (readonly [group: string, text: string])[] {
  return Object.entries(plan.Annotations?.DesiredTGUpdates ?? {}).map(([group, updates]) => {
    const said = Object.entries(texts.effects).flatMap(([name, say]) => {
      const count = updates[name as keyof typeof updates];
      return count > 0 ? [say(count)] : [];
    });
    return [group, said.join(', ')] as const;
  });
}

/** Why nodes are no good, largest number first: `memory is used up on 12 nodes, 9 are ruled out by ${node.class} = gpu`. */
export function metricText(metric: AllocMetric): string {
  const counted = (counts: Readonly<Record<string, number>> | null, say: (name: string) => string): Said[] =>
    Object.entries(counts ?? {}).map(([name, count]) => ({ count, text: say(name) }));
  const said = [
    ...counted(metric.DimensionExhausted, (name) => texts.exhausted(name)),
    ...counted(metric.ConstraintFiltered, (name) => texts.filtered(name)),
    ...counted(metric.ClassFiltered, (name) => texts.filtered(name)),
  ].sort((a, b) => b.count - a.count);
  if (said.length === 0) return metric.NodesEvaluated === 0 ? texts.noNodes : texts.noReason;
  return said.map(({ count, text }) => `${texts.nodes(count)}: ${text}`).join('; ');
}

interface Said {
  readonly count: number;
  readonly text: string;
}

const secrets =
  /AKIA[0-9A-Z]{16}|-----BEGIN [A-Z ]*PRIVATE KEY-----|\bgh[pousr]_[A-Za-z0-9]{30,}|(?:password|passwd|secret|token|api_?key)"?\s*=\s*"(?!\$\{)[^"\s{}]{8,}"/i;

export const looksSecret = (text: string): boolean => secrets.test(text);
