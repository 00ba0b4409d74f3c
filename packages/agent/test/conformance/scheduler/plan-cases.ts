// SPDX-License-Identifier: MPL-2.0
// Generates a change of every field of the job schema: each value is changed, and each block is added and removed.

import { JobSpec, type Schema } from '@serai/api';
import { must } from '#base';
import { baseJob, changedValues, contexts, notCompared, samples, unopened } from './plan-samples.ts';

type Data = Record<string, unknown>;

/** Two versions of a job. The first is running when the second is planned. */
export interface PlanCase {
  /** Such as `change TaskGroups.Tasks.Env`. */
  readonly name: string;
  readonly before: Data;
  readonly after: Data;
}

/** Returns the struct that a field holds, directly or in a pointer, list or map. */
const structOf = (schema: Schema): Schema | undefined =>
  schema.kind === 'struct' ? schema : schema.of && structOf(schema.of());

/** Returns the block at a path, and creates the missing ones from their samples. A list or map has one element. */
function blockAt(job: Data, path: readonly string[]): Data {
  let block: Data = job;
  let schema: Schema = JobSpec;
  for (const key of path) {
    const field = must(schema.fields?.[key], key);
    const owner = schema.name;
    schema = must(structOf(field), key);
    const sample = structuredClone(samples[`${owner}.${key}`] ?? samples[schema.name ?? ''] ?? {});
    block[key] ??= { list: [sample], map: { data: sample } }[field.kind as string] ?? sample;
    const value = block[key] as Data;
    block = (field.kind === 'list' || field.kind === 'map' ? Object.values(value)[0] : value) as Data;
  }
  return block;
}

/** Returns the job in which the field at a path can be set: with the blocks around it, and what it depends on. */
function jobAround(path: readonly string[]): Data {
  const job = structuredClone(baseJob);
  for (const [pattern, values] of contexts)
    for (const [at, value] of pattern.test(path.join('.')) ? Object.entries(values) : []) {
      const keys = at.split('.');
      Object.assign(blockAt(job, keys.slice(0, -1)), { [keys.at(-1) ?? '']: structuredClone(value) });
    }
  blockAt(job, path.slice(0, -1));
  return job;
}

function changedValue(schema: Schema, value: unknown): unknown {
  switch (schema.kind) {
    case 'pointer':
      return changedValue(must(schema.of, 'pointee')(), value);
    case 'bool':
      return !value;
    case 'int':
      return Number(value ?? 1) + 1;
    case 'duration':
      return Number(value ?? 6e9) + 1e9;
    case 'list':
      return [...((value ?? []) as unknown[]), changedValue(must(schema.of, 'element')(), undefined)];
    case 'map':
      return { ...(value as Data), other: changedValue(must(schema.of, 'element')(), undefined) };
    default:
      return value ? `${value}2` : 'other';
  }
}

function* casesOf(schema: Schema, parent: readonly string[]): Generator<PlanCase> {
  for (const [key, field] of Object.entries(schema.fields ?? {})) {
    const path = [...parent, key];
    const id = `${schema.name}.${key}`;
    if (notCompared.has(id)) continue;
    const name = path.join('.');
    const before = jobAround(path);
    const inner = structOf(field);
    const after = structuredClone(before);
    const block = blockAt(after, parent);
    if (!inner) {
      block[key] = changedValues[id] ?? changedValue(field, block[key]);
      yield { name: `change ${name}`, before, after };
      continue;
    }
    if (key === 'TaskGroups' || key === 'Tasks') {
      const first = blockAt(after, path);
      block[key] = [first, { ...first, Name: 'other' }];
    } else {
      delete blockAt(before, parent)[key];
      blockAt(after, path);
    }
    yield { name: `add ${name}`, before, after };
    yield { name: `remove ${name}`, before: after, after: before };
    if (!unopened.test(name)) yield* casesOf(inner, path);
  }
}

/** Returns the generated changes. */
export const planCases = (): PlanCase[] => [...casesOf(JobSpec, [])];
