// SPDX-License-Identifier: MPL-2.0
// What `${…}` in a constraint, affinity or spread means on a node.

import type { Node } from '@serai/api';
import { getOwn } from '#base';

/** Resolves a constraint target such as `${attr.kernel.name}` on a node. Returns undefined if the node lacks it. */
export type TargetReader = (node: Node) => string | undefined;

/**
 * The job's region, which the scheduler needs to resolve `${…}` in a constraint, affinity or spread because nodes don't
 * store it.
 */
export interface TargetContext {
  /** region of the job: nodes do not store it */
  readonly region: string;
}

/**
 * Returns a function that resolves a constraint target on a node. A string without `${` is a literal, and an unknown
 * name is missing on every node.
 */
export function targetReader(target: string, context: TargetContext): TargetReader {
  if (!target.startsWith('${')) return () => target;
  const name = target.endsWith('}') ? target.slice(2, -1) : '';
  switch (name) {
    case 'node.unique.id':
      return (node) => node.ID;
    case 'node.unique.name':
      return (node) => node.Name;
    case 'node.datacenter':
      return (node) => node.Datacenter;
    case 'node.class':
      return (node) => node.NodeClass;
    case 'node.pool':
      return (node) => node.NodePool;
    case 'node.region':
      return () => context.region;
    default:
  }
  const attribute = keyAfter(name, 'attr');
  if (attribute !== undefined) return (node) => getOwn(node.Attributes, attribute);
  const meta = keyAfter(name, 'meta');
  if (meta !== undefined) return (node) => getOwn(node.Meta, meta);
  return () => undefined;
}

/** `attr.kernel.name` and `attr["kernel.name"]`. */
function keyAfter(name: string, family: string): string | undefined {
  if (name.startsWith(`${family}.`)) return name.slice(family.length + 1);
  const quoted = name.startsWith(`${family}["`) && name.endsWith('"]');
  return quoted ? name.slice(family.length + 2, -2) : undefined;
}
