// SPDX-License-Identifier: MPL-2.0
// Diffs of scalar fields. A missing value is treated as the empty string.

import type { FieldDiff } from '@serai/api';
import { compareText } from '#base';

/** How a field or object changed between two job versions. */
export type DiffType = 'None' | 'Added' | 'Deleted' | 'Edited';
/** The fields of an object in a job diff, as a map from flattened names such as `Meta[key]` to string values. */
export type FlatFields = ReadonlyMap<string, string>;

/** Creates the entry for one field in a job diff from its old and new value. */
export function fieldDiff(name: string, values: { readonly old: string; readonly new: string }): FieldDiff {
  return { Type: typeOf(values), Name: name, Old: values.old, New: values.new, Annotations: null };
}

function typeOf(values: { readonly old: string; readonly new: string }): DiffType {
  if (values.old === values.new) return 'None';
  if (values.old === '') return 'Added';
  return values.new === '' ? 'Deleted' : 'Edited';
}

/**
 * Returns the job diff entries of an object's changed fields, sorted by name. With `context`, unchanged fields are
 * included if at least one changed.
 */
export function fieldDiffs(old: FlatFields, next: FlatFields, context: boolean): FieldDiff[] {
  const names = new Set([...old.keys(), ...next.keys()]);
  const all = Array.from(names, (name) =>
    fieldDiff(name, { old: old.get(name) ?? '', new: next.get(name) ?? '' }),
  );
  const changed = all.filter((diff) => diff.Type !== 'None');
  return sortFields(context && changed.length > 0 ? all : changed);
}

/** Sorts field diffs by name, then by old and new value. */
export function sortFields(fields: readonly FieldDiff[]): FieldDiff[] {
  return [...fields].sort(
    (a, b) => compareText(a.Name, b.Name) || compareText(a.Old, b.Old) || compareText(a.New, b.New),
  );
}

/**
 * Compares two unordered lists for a job diff, and returns their added and deleted entries, all under one field name.
 */
export function setFieldDiffs(
  name: string,
  lists: { readonly old: readonly string[]; readonly new: readonly string[] },
  context: boolean,
): FieldDiff[] {
  const old = new Set(lists.old);
  const next = new Set(lists.new);
  const added = [...next].filter((item) => !old.has(item));
  const deleted = [...old].filter((item) => !next.has(item));
  if (added.length + deleted.length === 0) return [];
  const kept = context ? [...next].filter((item) => old.has(item)) : [];
  return sortFields([
    ...added.map((item) => fieldDiff(name, { old: '', new: item })),
    ...deleted.map((item) => fieldDiff(name, { old: item, new: '' })),
    ...kept.map((item) => fieldDiff(name, { old: item, new: item })),
  ]);
}
