// SPDX-License-Identifier: MPL-2.0
// Finds the variables that an expression refers to. It uses an explicit stack, so depth doesn't matter.

import type { Expression, TemplatePart, Traversal } from './ast.ts';

/**
 * Returns all variable references in an HCL expression. It includes names that an inner `for` binds, since extra names
 * are harmless to callers.
 */
export function referencesOf(expression: Expression): Traversal[] {
  return [...nodesOf(expression)].filter((node) => node.kind === 'traversal');
}

/** Whether an HCL expression contains a function call. */
export function callsFunctions(expression: Expression): boolean {
  return nodesOf(expression).some(({ kind }) => kind === 'call');
}

function* nodesOf(expression: Expression): Generator<Expression, undefined> {
  const stack: Expression[] = [expression];
  for (let node = stack.pop(); node; node = stack.pop()) {
    yield node;
    for (const child of childrenOf(node)) stack.push(child);
  }
}

function childrenOf(node: Expression): readonly Expression[] {
  switch (node.kind) {
    case 'template':
      return node.parts.flatMap(partChildren);
    case 'template-wrap':
      return [node.wrapped];
    case 'relative-traversal':
      return [node.source];
    case 'index':
      return [node.collection, node.key];
    case 'splat':
      return [node.source, node.each];
    case 'call':
      return node.args;
    case 'unary':
      return [node.operand];
    case 'binary':
      return [node.left, node.right];
    case 'conditional':
      return [node.condition, node.then, node.otherwise];
    case 'for':
      return [
        node.collection,
        node.value,
        ...(node.key ? [node.key] : []),
        ...(node.condition ? [node.condition] : []),
      ];
    case 'tuple':
      return node.items;
    case 'object':
      return node.items.flatMap((item) => [item.key, item.value]);
    case 'parentheses':
      return [node.inner];
    default:
      return [];
  }
}

function partChildren(part: TemplatePart): Expression[] {
  switch (part.kind) {
    case 'text':
      return [];
    case 'interpolation':
      return [part.expression];
    case 'if':
      return [part.condition, ...part.then.flatMap(partChildren), ...part.otherwise.flatMap(partChildren)];
    case 'for':
      return [part.collection, ...part.body.flatMap(partChildren)];
  }
}
