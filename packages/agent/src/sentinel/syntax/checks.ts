// SPDX-License-Identifier: MPL-2.0
// What is wrong with a policy though its sentences are right: found before it runs.

import { PolicyFault } from '../fault.ts';
import type { Expression, PolicyTree, Statement } from './ast.ts';

/** They change their argument and return nothing. */
const changers: ReadonlySet<string> = new Set(['append', 'delete']);

/** @throws PolicyFault */
export function checkPolicy({ imports, params, body }: PolicyTree): void {
  const imported = new Set<string>();
  for (const { name, at } of imports) {
    if (imported.has(name)) throw new PolicyFault(at, `${JSON.stringify(name)} is imported twice`);
    imported.add(name);
  }
  for (const { name, at, fallback } of params) {
    if (imported.has(name)) throw new PolicyFault(at, `${JSON.stringify(name)} is an import already`);
    if (fallback && !isConstant(fallback))
      throw new PolicyFault(fallback.at, 'the default of a parameter is a plain value');
  }
  for (const node of nodesOf(body)) {
    if (node.kind === 'assign' && node.target.kind === 'name' && imported.has(node.target.name))
      throw new PolicyFault(node.at, `${JSON.stringify(node.target.name)} is an import and can't be set`);
    for (const part of partsOf(node)) {
      if (part.kind === 'name' && imported.has(part.name) && node.kind !== 'field')
        throw new PolicyFault(part.at, `${part.name} is an import, not a value: use one of its fields`);
      if (isChange(part) && node.kind !== 'expression')
        throw new PolicyFault(
          part.at,
          'this changes its list or map in place and returns nothing: write it alone',
        );
    }
  }
  if (!body.some(setsMain))
    throw new PolicyFault(0, 'the policy has no "main": write main = rule { … } with what must be true');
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

/** Whatever has a kind is a part, however deep it lies in lists. */
function partsOf(node: Node): Node[] {
  return Object.values(node).flatMap(nodesIn);
}

function nodesIn(value: unknown): Node[] {
  if (Array.isArray(value)) return value.flatMap(nodesIn);
  if (typeof value !== 'object' || value === null) return [];
  return 'kind' in value ? [value as Node] : Object.values(value).flatMap(nodesIn);
}
