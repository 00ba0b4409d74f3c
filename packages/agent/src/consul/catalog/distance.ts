// SPDX-License-Identifier: MPL-2.0
// Estimates round-trip times between nodes from their network coordinates.

import type { Coordinate, NodeCoordinate } from '@serai/api';

/**
 * Estimates the round-trip time in seconds between two nodes' Consul network coordinates. Returns infinity if one is
 * unknown.
 */
export function distance(a: Coordinate | undefined, b: Coordinate | undefined): number {
  if (!a || !b || a.Vec?.length !== b.Vec?.length) return Number.POSITIVE_INFINITY;
  const other = b.Vec ?? [];
  const square = (a.Vec ?? []).reduce((sum, value, i) => sum + (value - (other[i] ?? 0)) ** 2, 0);
  const plain = Math.sqrt(square) + a.Height + b.Height;
  const adjusted = plain + a.Adjustment + b.Adjustment;
  return adjusted > 0 ? adjusted : plain;
}

/**
 * Sorts items by network distance from a node, nearest first. Those of unknown distance go last, in their original
 * order.
 */
export function byDistance<T>(
  items: readonly T[],
  from: string,
  of: { readonly coordinates: readonly NodeCoordinate[]; readonly nodeOf: (item: T) => string },
): readonly T[] {
  const known = new Map(of.coordinates.map(({ Node, Coord }) => [Node.toLowerCase(), Coord]));
  const start = known.get(from.toLowerCase());
  if (!start) return items;
  const ranked = items.map((item) => ({
    item,
    far: distance(start, known.get(of.nodeOf(item).toLowerCase())),
  }));
  return ranked.sort((a, b) => (a.far === b.far ? 0 : a.far - b.far)).map(({ item }) => item);
}
