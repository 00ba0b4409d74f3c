// SPDX-License-Identifier: MPL-2.0
// Flattens a job diff into lines for display. Pure.

import { type FieldDiff, type JobDiff, type ObjectDiff, readableDiffValue } from '@serai/api';
import { diffStrings as strings } from '../../strings/objects.ts';

/** How a field or block differs in a job diff. */
export type DiffType = 'Added' | 'Deleted' | 'Edited' | 'None';

/** One line of a displayed job diff: a changed field or a block heading. */
export interface DiffLine {
  readonly change: DiffType;
  readonly depth: number;
  /** A heading such as `group "web"`, or a field name. */
  readonly name: string;
  /** Undefined for a heading. */
  readonly old?: string;
  readonly new?: string;
  /** Scheduler annotations, such as "forces create". */
  readonly effects: readonly string[];
}

interface Node {
  readonly Type: string;
  readonly Name: string;
  readonly Fields: readonly FieldDiff[] | null;
  readonly Objects: readonly ObjectDiff[] | null;
}

/** Flattens a job diff into indented lines, omitting what is unchanged. */
export function diffLines(diff: JobDiff): DiffLine[] {
  return [
    ...partsOf({ ...diff, Name: diff.ID }, 0),
    ...(diff.TaskGroups ?? []).filter(isChanged).flatMap((group) => [
      heading(`${strings.group} “${group.Name}”`, group, {
        depth: 0,
        effects: Object.entries(group.Updates ?? {}).map(([what, count]) => `${count} ${what}`),
      }),
      ...partsOf(group, 1),
      ...(group.Tasks ?? [])
        .filter(isChanged)
        .flatMap((task) => [
          heading(`${strings.task} “${task.Name}”`, task, { depth: 1, effects: task.Annotations ?? [] }),
          ...partsOf(task, 2),
        ]),
    ]),
  ];
}

const isChanged = ({ Type }: { readonly Type: string }): boolean => Type !== 'None' && Type !== '';

function partsOf({ Fields, Objects }: Node, depth: number): DiffLine[] {
  return [
    ...(Fields ?? []).filter(isChanged).map((field) => fieldLine(field, depth)),
    ...(Objects ?? [])
      .filter(isChanged)
      .flatMap((object) => [
        heading(object.Name, object, { depth, effects: [] }),
        ...partsOf(object, depth + 1),
      ]),
  ];
}

const heading = (
  name: string,
  { Type }: { readonly Type: string },
  of: Pick<DiffLine, 'depth' | 'effects'>,
): DiffLine => ({ change: Type as DiffType, name, ...of });

const fieldLine = (field: FieldDiff, depth: number): DiffLine => ({
  change: field.Type as DiffType,
  depth,
  name: field.Name,
  old: readableDiffValue(field.Name, field.Old),
  new: readableDiffValue(field.Name, field.New),
  effects: field.Annotations ?? [],
});

/** Counts the changed fields in a job diff. */
export function changeCount(diff: JobDiff): number {
  return diffLines(diff).filter((line) => line.old !== undefined).length;
}

/** Summarizes a job diff in one line, such as `image 1.4 → 1.5, memory 256 → 512`. */
export function diffSummary(diff: JobDiff, most = 3): string {
  const fields = diffLines(diff).filter((line) => line.old !== undefined);
  const summary = fields.slice(0, most).map(({ name, old, new: now }) => {
    const from = shortValue(old);
    const to = shortValue(now);
    return `${name} ${from} → ${to}`;
  });
  return fields.length > most ? `${summary.join(', ')} +${fields.length - most}` : summary.join(', ');
}

const longestValue = 32;

function shortValue(text = ''): string {
  if (text === '') return '∅';
  const line = text.replace(/\s+/g, ' ');
  return line.length > longestValue ? `${line.slice(0, longestValue - 1)}…` : line;
}
