// SPDX-License-Identifier: MPL-2.0
// Resolves a filter's selector against an object. With a schema, the path is checked once at compile time.

import type { Schema } from '@serai/api';
import { AppError } from '#base';
import type { Selector } from './ast.ts';

/**
 * The values that an API `filter` expression can refer to: the object being tested, and the names bound by `any` and
 * `all`.
 */
export interface Scope {
  readonly root: unknown;
  readonly names: ReadonlyMap<string, unknown>;
}

/**
 * The value at a field path of an API `filter` expression, or `absent` for a missing map key or a field behind a nil
 * pointer.
 */
export type SelectorResult = { readonly value: unknown } | 'absent';

/** A compiled field path of an API `filter` expression: a function that looks up its value, and that value's schema. */
export interface CompiledSelector {
  readonly find: (scope: Scope) => SelectorResult;
  /** undefined: not known before the object is seen */
  readonly schema: Schema | undefined;
}

/**
 * The schemas against which an API `filter` expression is type-checked: those of the object being tested and of the
 * names bound by `any` and `all`.
 */
export interface TypeScope {
  readonly root: Schema | undefined;
  readonly names: ReadonlyMap<string, Schema | undefined>;
}

/**
 * Compiles a field path of an API `filter` expression, checking it against the schemas.
 * @throws AppError `invalid` for an unknown field
 */
export function resolveSelector(selector: Selector, types: TypeScope): CompiledSelector {
  const first = selector[0] ?? '';
  const bound = types.names.has(first);
  const path = bound ? selector.slice(1) : selector;
  const start = bound ? types.names.get(first) : types.root;
  const schema = schemaAt(start, path, selector);
  const find = (scope: Scope): SelectorResult => {
    let value = bound ? scope.names.get(first) : scope.root;
    let at: Schema | undefined = start;
    for (const part of path) {
      at = at && dereference(at);
      const next = step(value, part, at);
      if (next === 'absent') return 'absent';
      value = next.value;
      at = at && childOf(at, part);
    }
    return { value };
  };
  return { find, schema: schema && dereference(schema) };
}

function step(value: unknown, part: string, schema: Schema | undefined): SelectorResult {
  if (value === null || value === undefined) return 'absent';
  if (Array.isArray(value)) {
    const index = Number(part);
    return Number.isInteger(index) && index >= 0 && index < value.length ? { value: value[index] } : 'absent';
  }
  if (typeof value !== 'object') return 'absent';
  if (Object.hasOwn(value, part)) return { value: (value as Record<string, unknown>)[part] };
  // An optional field that is left out holds its zero value.
  return schema?.kind === 'struct' ? { value: undefined } : 'absent';
}

function dereference(schema: Schema): Schema {
  let at = schema;
  while (at.kind === 'pointer' && at.of) at = at.of();
  return at;
}

function childOf(schema: Schema, part: string): Schema | undefined {
  if (schema.kind === 'struct') return schema.fields?.[part];
  return schema.kind === 'map' || schema.kind === 'list' ? schema.of?.() : undefined;
}

function schemaAt(
  start: Schema | undefined,
  path: readonly string[],
  selector: Selector,
): Schema | undefined {
  let at = start;
  path.forEach((part, i) => {
    if (!at) return;
    at = dereference(at);
    if (at.kind === 'any') {
      at = undefined;
      return;
    }
    const wrong = (why: string): AppError =>
      new AppError('invalid', `error finding value in datum: /${selector.join('/')} at part ${i}: ${why}`);
    if (at.kind === 'struct' && !Object.hasOwn(at.fields ?? {}, part))
      throw wrong(`couldn't find struct field with name ${JSON.stringify(part)}`);
    if (at.kind === 'list' && !/^\d+$/.test(part)) throw wrong(`${JSON.stringify(part)} is not a list index`);
    if (at.kind !== 'struct' && at.kind !== 'list' && at.kind !== 'map')
      throw wrong(`a ${at.kind} has no field ${JSON.stringify(part)}`);
    at = childOf(at, part);
  });
  return at;
}

/**
 * For a field path of an API `filter` expression that passes through a list, returns how many leading segments name
 * that list; the rest applies to its elements. Returns 0 if there is no such list.
 */
export function listPrefixLength(selector: Selector, types: TypeScope): number {
  const [first = ''] = selector;
  const bound = types.names.has(first);
  let at = bound ? types.names.get(first) : types.root;
  for (let i = bound ? 1 : 0; i < selector.length; i++) {
    at = at && dereference(at);
    const part = selector[i] ?? '';
    if (at?.kind === 'list' && at.of?.().kind === 'struct' && !/^\d+$/.test(part)) return i;
    at = at && childOf(at, part);
  }
  return 0;
}
