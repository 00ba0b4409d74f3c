// SPDX-License-Identifier: MPL-2.0
// Schema-driven diffs of nested objects.

import type { FieldDiff, ObjectDiff, Schema } from '@serai/api';
import { compareText } from '#base';
import { equalObjects } from '../equality.ts';
import { type DiffType, fieldDiffs, setFieldDiffs } from './field-diff.ts';
import { flattenAny, flattenStruct, isPrimitive, isPrimitiveMap, pointee } from './flatten.ts';
import { ignoredFields, matchingKeyOf, objectName } from './naming.ts';

/** The old and new version of a value in a diff. Null means that it does not exist on that side. */
export interface Pair<T> {
  readonly old: T | null;
  readonly new: T | null;
}

type Data = Readonly<Record<string, unknown>>;

/** The changed fields and nested objects of one object in a job diff. */
export interface StructDiff {
  readonly fields: readonly FieldDiff[];
  readonly objects: readonly ObjectDiff[];
}

/**
 * Compares two versions of a struct for a job diff, including its nested objects. With `context`, unchanged fields of
 * changed objects are included.
 */
export function structDiff(schema: Schema, pair: Pair<object>, context: boolean): StructDiff {
  const ignore = ignoredFields(schema.name);
  const fields = fieldDiffs(
    flattenStruct(schema, pair.old, ignore),
    flattenStruct(schema, pair.new, ignore),
    context,
  );
  const objects: ObjectDiff[] = [];
  for (const [name, field] of Object.entries(schema.fields ?? {})) {
    if (ignore.has(name) || isPrimitive(field) || isPrimitiveMap(field)) continue;
    const values = {
      old: ((pair.old ?? {}) as Data)[name] ?? null,
      new: ((pair.new ?? {}) as Data)[name] ?? null,
    };
    if (!equalObjects(values.old, values.new)) objects.push(...childDiffs(name, { field, values, context }));
  }
  return { fields, objects: sortObjects(objects) };
}

interface Child {
  readonly field: Schema;
  readonly values: { readonly old: unknown; readonly new: unknown };
  readonly context: boolean;
}

function childDiffs(name: string, child: Child): ObjectDiff[] {
  const schema = pointee(child.field);
  const title = objectName(name);
  switch (schema.kind) {
    case 'struct':
      return one(objectDiff(title, schema, { pair: child.values as Pair<object>, context: child.context }));
    case 'list':
      return listDiffs(name, schema, child);
    case 'map':
      return mapDiffs(title, schema, child);
    default:
      return [];
  }
}

function one(diff: ObjectDiff | undefined): ObjectDiff[] {
  return diff ? [diff] : [];
}

/**
 * Returns the job diff entry, under a title, for two versions of a nested object. Returns undefined if they are equal.
 */
export function objectDiff(
  title: string,
  schema: Schema,
  options: { readonly pair: Pair<object>; readonly context: boolean },
): ObjectDiff | undefined {
  const { pair, context } = options;
  if (equalObjects(pair.old, pair.new) && (pair.old === null) === (pair.new === null)) return undefined;
  const { fields, objects } = structDiff(schema, pair, context);
  // Only server-managed fields differ.
  if (pair.old && pair.new && fields.length + objects.length === 0) return undefined;
  return named(title, { type: pairType(pair), fields, objects });
}

/** Classifies the differing old and new version of a value in a job diff as added, deleted or edited. */
export function pairType(pair: Pair<unknown>): DiffType {
  if (pair.old === null) return 'Added';
  return pair.new === null ? 'Deleted' : 'Edited';
}

function named(
  title: string,
  diff: { type: DiffType; fields: readonly FieldDiff[]; objects: readonly ObjectDiff[] },
): ObjectDiff {
  return {
    Type: diff.type,
    Name: title,
    Fields: diff.fields.length > 0 ? diff.fields : null,
    Objects: diff.objects.length > 0 ? diff.objects : null,
  };
}

/** An object that has flat fields only, such as a driver's configuration. */
function flatDiff(title: string, values: Child['values'], context: boolean): ObjectDiff | undefined {
  const fields = fieldDiffs(flattenAny(values.old), flattenAny(values.new), context);
  if (fields.length === 0) return undefined;
  return named(title, { type: pairType({ old: values.old, new: values.new }), fields, objects: [] });
}

function listDiffs(name: string, schema: Schema, child: Child): ObjectDiff[] {
  const of = pointee(schema.of?.() ?? schema);
  const title = objectName(name);
  const old = (child.values.old ?? []) as readonly unknown[];
  const next = (child.values.new ?? []) as readonly unknown[];
  if (of.kind !== 'struct')
    return one(textSetDiff(title, { old: old.map(String), new: next.map(String) }, child.context));
  const lists = { old: old as readonly Data[], new: next as readonly Data[] };
  const key = matchingKeyOf(name);
  const pairs = key === undefined ? pairsBySet(lists) : pairsByKey(lists, key);
  return pairs.flatMap((pair) => one(objectDiff(title, of, { pair, context: child.context })));
}

function textSetDiff(
  title: string,
  lists: { readonly old: readonly string[]; readonly new: readonly string[] },
  context: boolean,
): ObjectDiff | undefined {
  const fields = setFieldDiffs(title, lists, context);
  if (fields.length === 0) return undefined;
  const type = lists.old.length === 0 ? 'Added' : lists.new.length === 0 ? 'Deleted' : 'Edited';
  return named(title, { type, fields, objects: [] });
}

interface Lists {
  readonly old: readonly Data[];
  readonly new: readonly Data[];
}

/** Elements that only one side has. */
function pairsBySet(lists: Lists): Pair<Data>[] {
  const unmatched = [...lists.new];
  const pairs: Pair<Data>[] = [];
  for (const item of lists.old) {
    const at = unmatched.findIndex((other) => equalObjects(item, other));
    if (at >= 0) unmatched.splice(at, 1);
    else pairs.push({ old: item, new: null });
  }
  return [...pairs, ...unmatched.map((item) => ({ old: null, new: item }))];
}

/** The n-th element with a key's value with the n-th such element on the other side. */
function pairsByKey(lists: Lists, key: string): Pair<Data>[] {
  const unmatched = [...lists.new];
  const pairs: Pair<Data>[] = [];
  for (const item of lists.old) {
    const at = unmatched.findIndex((other) => other[key] === item[key]);
    pairs.push({ old: item, new: at >= 0 ? (unmatched[at] ?? null) : null });
    if (at >= 0) unmatched.splice(at, 1);
  }
  return [...pairs, ...unmatched.map((item) => ({ old: null, new: item }))];
}

function mapDiffs(title: string, schema: Schema, child: Child): ObjectDiff[] {
  const of = pointee(schema.of?.() ?? schema);
  if (of.kind !== 'struct') return one(flatDiff(title, child.values, child.context));
  const old = (child.values.old ?? {}) as Readonly<Record<string, Data>>;
  const next = (child.values.new ?? {}) as Readonly<Record<string, Data>>;
  const keys = [...new Set([...Object.keys(old), ...Object.keys(next)])].sort(compareText);
  return keys.flatMap((key) => {
    const pair = { old: old[key] ?? null, new: next[key] ?? null };
    return one(objectDiff(title, of, { pair, context: child.context }));
  });
}

const typeOrder: readonly string[] = ['Edited', 'Added', 'Deleted', 'None'];

/** Sorts object diffs: edited first, then added, then deleted, and by name within each. */
export function sortObjects(objects: readonly ObjectDiff[]): ObjectDiff[] {
  return [...objects].sort(
    (a, b) => typeOrder.indexOf(a.Type) - typeOrder.indexOf(b.Type) || compareText(a.Name, b.Name),
  );
}
