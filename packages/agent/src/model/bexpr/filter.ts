// SPDX-License-Identifier: MPL-2.0
// Compiles a filter expression into a predicate. Compiled filters are cached, since a blocking query reruns its filter
// on each change.

import type { Schema } from '@serai/api';
import { AppError, type BoundedCache, boundedCache, maxRegexSize, regexSize } from '#base';
import type { Expression } from './ast.ts';
import { FilterBudget } from './budget.ts';
import { checkTypes, compileTest } from './compare.ts';
import { parseFilter } from './parser.ts';
import { listPrefixLength, resolveSelector, type Scope, type TypeScope } from './selector.ts';

export { maxPatternLength } from './compare.ts';
export { maxFilterDepth, maxFilterLength, maxFilterNodes } from './parser.ts';

/** A compiled filter expression: returns whether an object matches. */
export type Filter = (object: object) => boolean;

/** Maximum number of compiled filters cached per schema. The least recently used are evicted first. */
const maxRemembered = 128;

/**
 * Maximum number of regular expression instructions in a cached filter. Larger filters are compiled for each request.
 */
const maxRememberedRegexSize = 1_000;
/** Steps for one element of `any` or `all`, in addition to its body. */
const elementSteps = 8;

const remembered = new WeakMap<object, BoundedCache<Test>>();
const noSchema = {};

/**
 * Compiles a filter expression into a predicate, and throws an AppError for a syntax error. The predicate throws for
 * type errors, such as an unknown field or `matches` on a number. Without a schema, a missing key is simply absent. The
 * predicate has the step budget of one request, so call this again for the next.
 */
export function compileFilter(text: string, schema?: Schema): Filter {
  const test = testOf(text, schema);
  const budget = new FilterBudget();
  const names = new Map<string, unknown>();
  return (object) => {
    budget.nextObject();
    return test({ root: object, names }, budget);
  };
}

function testOf(text: string, schema: Schema | undefined): Test {
  const owner = schema ?? noSchema;
  let known = remembered.get(owner);
  if (!known) {
    known = boundedCache(maxRemembered);
    remembered.set(owner, known);
  }
  const found = known.get(text);
  if (found) return found;
  const expression = parseFilter(text);
  const size = patternsSize(expression);
  if (size > maxRegexSize)
    throw new AppError(
      'invalid',
      `the regular expressions of the filter are too large (more than ${maxRegexSize} instructions): use smaller repetition counts`,
    );
  const test = build(expression, schema);
  if (size <= maxRememberedRegexSize) known.set(text, test);
  return test;
}

/** Estimated instructions of all regular expressions in a filter. */
function patternsSize(expression: Expression): number {
  switch (expression.kind) {
    case 'and':
    case 'or':
      return patternsSize(expression.left) + patternsSize(expression.right);
    case 'not':
      return patternsSize(expression.operand);
    case 'match':
      return expression.operator === 'matches' ? regexSize(expression.value) : 0;
    case 'any':
    case 'all':
      return patternsSize(expression.body);
  }
}

function build(expression: Expression, schema: Schema | undefined): Test {
  try {
    return compile(expression, { root: schema, names: new Map() });
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

type Test = (scope: Scope, budget: FilterBudget) => boolean;

function compile(expression: Expression, types: TypeScope): Test {
  switch (expression.kind) {
    case 'and': {
      const left = compile(expression.left, types);
      const right = compile(expression.right, types);
      return (scope, budget) => left(scope, budget) && right(scope, budget);
    }
    case 'or': {
      const left = compile(expression.left, types);
      const right = compile(expression.right, types);
      return (scope, budget) => left(scope, budget) || right(scope, budget);
    }
    case 'not': {
      const operand = compile(expression.operand, types);
      return (scope, budget) => !operand(scope, budget);
    }
    case 'match':
      return compileMatch(expression, types);
    case 'any':
    case 'all':
      return compileCollection(expression, types);
  }
}

/** Name of an element for `Checks.Status == passing`: no selector can have it. */
const element = '#';

function compileMatch(match: Extract<Expression, { kind: 'match' }>, types: TypeScope): Test {
  const at = listPrefixLength(match.selector, types);
  // As in Consul, a match on a list needs one element that satisfies it, also if its operator is negated.
  if (at > 0)
    return compileCollection(
      {
        kind: 'any',
        selector: match.selector.slice(0, at),
        names: [element],
        body: { ...match, selector: [element, ...match.selector.slice(at)] },
      },
      types,
    );
  const { find, schema } = resolveSelector(match.selector, types);
  checkTypes(match.operator, schema, match.selector);
  const test = compileTest(match.operator, match.value, match.selector);
  // An absent value equals nothing, is in nothing, matches nothing, and is both empty and nil.
  const absent = (match.operator === 'empty' || match.operator === 'nil') !== match.negated;
  return (scope, budget) => {
    budget.charge(match.selector.length);
    const found = find(scope);
    return found === 'absent' ? absent : test(found.value, budget) !== match.negated;
  };
}

function compileCollection(collection: Extract<Expression, { kind: 'any' | 'all' }>, types: TypeScope): Test {
  const { find, schema } = resolveSelector(collection.selector, types);
  const [first = '_', second] = collection.names;
  const element = schema?.of?.();
  const key: Schema = { kind: schema?.kind === 'list' ? 'int' : 'string' };
  const names = new Map(types.names);
  if (second === undefined) bind(names, first, schema?.kind === 'map' ? key : element);
  else {
    bind(names, first, key);
    bind(names, second, element);
  }
  const body = compile(collection.body, { root: types.root, names });
  const all = collection.kind === 'all';
  return (scope, budget) => {
    budget.charge(collection.selector.length);
    const found = find(scope);
    for (const [at, value] of found === 'absent' ? [] : entriesOf(found.value, budget)) {
      budget.charge(elementSteps + scope.names.size * 2);
      const inner = new Map(scope.names);
      if (second === undefined) bind(inner, first, typeof at === 'number' ? value : at);
      else {
        bind(inner, first, at);
        bind(inner, second, value);
      }
      if (body({ root: scope.root, names: inner }, budget) !== all) return !all;
    }
    return all;
  };
}

/** Binds a name, unless it is the placeholder `_`. */
function bind<T>(names: Map<string, T>, name: string, value: T): void {
  if (name !== '_') names.set(name, value);
}

function entriesOf(value: unknown, budget: FilterBudget): Iterable<readonly [number | string, unknown]> {
  if (Array.isArray(value)) return value.entries();
  const entries = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  budget.charge(entries.length * elementSteps);
  return entries;
}
