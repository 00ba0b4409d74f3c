// SPDX-License-Identifier: MPL-2.0
// Static checks on a parsed policy.

import { PolicyError } from '../policy-error.ts';
import type { Expression, PolicyTree, Statement } from './ast.ts';

/** Built-in functions that mutate their argument and return nothing. */
const changers: ReadonlySet<string> = new Set(['append', 'delete']);

/**
 * Checks a parsed Sentinel policy for semantic errors, such as a missing `main` or a misused import.
 * @throws PolicyError
 */
export function checkPolicy({ imports, params, body }: PolicyTree): void {
  const imported = new Set<string>();
  for (const { name, at } of imports) {
    if (imported.has(name)) throw new PolicyError(at, `${JSON.stringify(name)} is imported twice`);
    imported.add(name);
  }
  for (const { name, at, fallback } of params) {
    if (imported.has(name))
      throw new PolicyError(at, `${JSON.stringify(name)} is already the name of an import`);
    if (fallback && !isConstant(fallback))
      throw new PolicyError(fallback.at, 'the default of a parameter must be a literal');
  }
  for (const node of nodesOf(body)) {
    if (node.kind === 'assign' && node.target.kind === 'name' && imported.has(node.target.name))
      throw new PolicyError(node.at, `${JSON.stringify(node.target.name)} is an import and can't be set`);
    for (const part of partsOf(node)) {
      if (part.kind === 'name' && imported.has(part.name) && node.kind !== 'field')
        throw new PolicyError(part.at, `${part.name} is an import, not a value: use one of its fields`);
      if (isChange(part) && node.kind !== 'expression')
        throw new PolicyError(
          part.at,
          'this changes its list or map in place and returns nothing: call it as a statement',
        );
    }
  }
  if (!body.some(setsMain))
    throw new PolicyError(0, 'the policy has no "main": write main = rule { … } with what must be true');
}

function setsMain(statement: Statement): boolean {
  if (statement.kind === 'function') return statement.name === 'main';
  return statement.kind === 'assign' && statement.target.kind === 'name' && statement.target.name === 'main';
}

function isChange(part: Expression | Statement): boolean {
  return part.kind === 'call' && part.callee.kind === 'name' && changers.has(part.callee.name);
}

function isConstant(expression: Expression): boolean {
  if (expression.kind === 'literal') return true;
  if (expression.kind === 'name') return ['true', 'false'].includes(expression.name);
  if (expression.kind === 'sign') return expression.operand.kind === 'literal';
  if (expression.kind === 'list') return expression.items.every(isConstant);
  return expression.kind === 'map' && expression.pairs.flat().every(isConstant);
}

type Node = Expression | Statement;

function* nodesOf(body: readonly Node[]): Generator<Node> {
  const open: Node[] = [...body];
  for (let node = open.pop(); node; node = open.pop()) {
    yield node;
    open.push(...partsOf(node));
  }
}

/** Returns the child nodes: all nested objects that have a `kind`. */
function partsOf(node: Node): Node[] {
  return Object.values(node).flatMap(nodesIn);
}

function nodesIn(value: unknown): Node[] {
  if (Array.isArray(value)) return value.flatMap(nodesIn);
  if (typeof value !== 'object' || value === null) return [];
  return 'kind' in value ? [value as Node] : Object.values(value).flatMap(nodesIn);
}
