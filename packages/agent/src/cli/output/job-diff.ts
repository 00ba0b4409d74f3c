// SPDX-License-Identifier: MPL-2.0
// Renders a job diff in Nomad's layout: + added, - deleted, +/- edited. Siblings are aligned in one column
// regardless of their marker.

import {
  type FieldDiff,
  type JobDiff,
  type ObjectDiff,
  readableDiffValue,
  type TaskDiff,
  type TaskGroupDiff,
} from '@serai/api';
import type { Ui } from '../terminal.ts';
import { type Color, paint } from './ui.ts';

interface Options {
  readonly ui: Pick<Ui, 'color'>;
  /** Whether to include unchanged fields. */
  readonly verbose: boolean;
}

const marks: Readonly<Record<string, readonly [string, Color]>> = {
  Added: ['+', 'green'],
  Deleted: ['-', 'red'],
  Edited: ['+/-', 'yellow'],
};

interface Marked {
  readonly Type: string;
}

/** Returns the width of a diff marker, including its trailing space. */
function markWidth(type: string): number {
  const known = marks[type];
  return known ? known[0].length + 1 : 0;
}

const widestMark = (marked: readonly Marked[]): number =>
  Math.max(0, ...marked.map(({ Type }) => markWidth(Type)));

function mark(type: string, width: number, options: Options): string {
  const known = marks[type];
  return known
    ? `${paint(options.ui, known[1], known[0])}${' '.repeat(width - known[0].length)}`
    : ' '.repeat(width);
}

/** Renders a job diff as `job plan` and `job history -p` print it. */
export function formatJobDiff(diff: JobDiff, options: Options): string {
  const lines = [
    `${mark(diff.Type, markWidth(diff.Type), options)}${paint(options.ui, 'bold', `Job: ${JSON.stringify(diff.ID)}`)}`,
  ];
  const fields = visibleFields(diff.Fields, options);
  const objects = diff.Objects ?? [];
  const groups = diff.TaskGroups ?? [];
  const width = widestMark([...fields, ...objects, ...groups]);
  if (diff.Type === 'Edited' || options.verbose) {
    lines.push(...details(fields, objects, { indent: 0, width, options }));
  }
  groups.forEach((group, at) => {
    lines.push(...(at > 0 ? [''] : []), ...groupLines(group, width, options));
  });
  return lines.join('\n');
}

const updateColors: Readonly<Record<string, Color>> = {
  create: 'green',
  destroy: 'red',
  'create/destroy update': 'yellow',
  'in-place update': 'cyan',
  migrate: 'blue',
  canary: 'yellow',
  surge: 'yellow',
  preemptions: 'red',
};

function groupLines(group: TaskGroupDiff, width: number, options: Options): string[] {
  const updates = Object.entries(group.Updates ?? {})
    .sort()
    .map(([name, count]) => paint(options.ui, updateColors[name] ?? 'dim', `${count} ${name}`));
  const suffix = updates.length > 0 ? ` (${updates.join(', ')})` : '';
  const lines = [`${mark(group.Type, width, options)}Task Group: ${JSON.stringify(group.Name)}${suffix}`];
  const indent = width - markWidth(group.Type) + 2;
  const fields = visibleFields(group.Fields, options);
  const objects = group.Objects ?? [];
  const tasks = group.Tasks ?? [];
  const inner = widestMark([...fields, ...objects, ...tasks]);
  if (group.Type === 'Edited' || options.verbose) {
    lines.push(...details(fields, objects, { indent, width: inner, options }));
  }
  for (const task of tasks) lines.push(...taskLines(task, { indent, width: inner, options }));
  return lines;
}

/** The indentation and marker width of one nesting level. */
interface Layout {
  readonly indent: number;
  readonly width: number;
  readonly options: Options;
}

function taskLines(task: TaskDiff, { indent, width, options }: Layout): string[] {
  const name = `Task: ${JSON.stringify(task.Name)}${notes(task.Annotations)}`;
  const lines = [`${' '.repeat(indent)}${mark(task.Type, width, options)}${name}`];
  if (task.Type === 'None' || ((task.Type === 'Deleted' || task.Type === 'Added') && !options.verbose))
    return lines;
  const fields = visibleFields(task.Fields, options);
  const objects = task.Objects ?? [];
  const inner = widestMark([...fields, ...objects]);
  return [...lines, ...details(fields, objects, { indent: indent + 2, width: inner, options })];
}

/** Drops unchanged empty fields, unless `verbose` is set. */
const visibleFields = (fields: readonly FieldDiff[] | null, options: Options): FieldDiff[] =>
  (fields ?? []).filter((field) => options.verbose || field.Type !== 'None' || field.Old !== '');

function details(
  fields: readonly FieldDiff[],
  objects: readonly ObjectDiff[],
  { indent, width, options }: Layout,
): string[] {
  const pad = ' '.repeat(indent);
  const longest = Math.max(0, ...fields.map((field) => field.Name.length));
  const lines = fields.map((field) => {
    const label = `${field.Name}:${' '.repeat(longest - field.Name.length + 1)}`;
    return `${pad}${mark(field.Type, width, options)}${label}${values(field)}${notes(field.Annotations)}`;
  });
  for (const object of objects) {
    const inner = visibleFields(object.Fields, options);
    const nested = object.Objects ?? [];
    lines.push(
      `${pad}${mark(object.Type, width, options)}${object.Name} {`,
      ...details(inner, nested, {
        indent: indent + width - markWidth(object.Type) + 2,
        width: widestMark([...inner, ...nested]),
        options,
      }),
      `${pad}${' '.repeat(width)}}`,
    );
  }
  return lines;
}

const notes = (annotations: readonly string[] | null): string =>
  annotations && annotations.length > 0 ? ` (${annotations.join(', ')})` : '';

function values(field: FieldDiff): string {
  const shown = (value: string): string => JSON.stringify(readableDiffValue(field.Name, value));
  switch (field.Type) {
    case 'Deleted':
      return shown(field.Old);
    case 'Edited':
      return `${shown(field.Old)} => ${shown(field.New)}`;
    default:
      return shown(field.New);
  }
}

/** Returns a job diff in which each field that contains one of the `secrets` has its old and new value redacted. */
export function withoutSecrets<Diff extends JobDiff | null>(diff: Diff, secrets: readonly string[]): Diff {
  if (!diff || secrets.length === 0) return diff;
  const redacted = (text: string): string => text && '(sensitive)';
  return JSON.parse(JSON.stringify(diff), (_key, value: Partial<FieldDiff> | null) => {
    const { Old = '', New = '' } = value ?? {};
    const isSecret = secrets.some((secret) => Old.includes(secret) || New.includes(secret));
    return isSecret ? { ...value, Old: redacted(Old), New: redacted(New) } : value;
  }) as Diff;
}
