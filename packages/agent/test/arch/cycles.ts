// SPDX-License-Identifier: MPL-2.0
// Finds import cycles as strongly connected components. Type imports count; dynamic imports and tests do not.

import { resolveRelative, type Source } from './sources.ts';

export type Graph = ReadonlyMap<string, ReadonlySet<string>>;

/** Returns the part that a file belongs to: a directory or a file directly below its module. */
export const partOf = (path: string): string => path.split('/').slice(0, 2).join('/');

/** Builds the graph of relative imports. `nodeOf` maps a file to its node. */
export function importGraph(
  files: readonly Pick<Source, 'path' | 'isTest' | 'imports'>[],
  nodeOf: (path: string) => string,
): Graph {
  const graph = new Map<string, Set<string>>();
  for (const { path, isTest, imports } of files) {
    if (isTest) continue;
    const edges = graph.get(nodeOf(path)) ?? new Set<string>();
    for (const { specifier, dynamic } of imports) {
      if (specifier.startsWith('.') && !dynamic) edges.add(nodeOf(resolveRelative(path, specifier)));
    }
    graph.set(nodeOf(path), edges);
  }
  return graph;
}

/** Returns the strongly connected components with more than one node, sorted (Tarjan's algorithm). */
export function cyclesOf(graph: Graph): string[][] {
  const order = new Map<string, number>();
  const stack: string[] = [];
  const cycles: string[][] = [];
  const visit = (node: string): number => {
    const own = order.size;
    order.set(node, own);
    stack.push(node);
    let lowest = own;
    for (const next of graph.get(node) ?? []) lowest = Math.min(lowest, order.get(next) ?? visit(next));
    if (lowest < own) return lowest;
    const component = stack.splice(stack.lastIndexOf(node));
    // A finished component must not lower the result of a later node.
    for (const member of component) order.set(member, Number.POSITIVE_INFINITY);
    if (component.length > 1) cycles.push(component.sort());
    return own;
  };
  for (const node of graph.keys()) if (!order.has(node)) visit(node);
  return cycles.sort();
}
