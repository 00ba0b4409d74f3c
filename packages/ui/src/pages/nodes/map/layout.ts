// SPDX-License-Identifier: MPL-2.0
// Computes the layout of the node map, in CSS pixels. Pure.

import type { MapNode, NodeGroup } from './node-set.ts';

/** A client node and its position in the web UI's grid of nodes, in CSS pixels. */
export interface MapCell {
  readonly node: MapNode;
  readonly x: number;
  readonly y: number;
}

/** The heading above one group of client nodes, such as a datacenter, in the web UI's grid of nodes. */
export interface MapHeading {
  readonly text: string;
  readonly count: number;
  readonly y: number;
}

/** Positions and sizes of the cells and headings in the web UI's grid of client nodes, in CSS pixels. */
export interface MapLayout {
  readonly cells: readonly MapCell[];
  readonly headings: readonly MapHeading[];
  /** Size of each cell. */
  readonly width: number;
  readonly height: number;
  /** Height of the whole map. */
  readonly total: number;
  /** Whether cells are large enough to show the node's name. */
  readonly named: boolean;
}

const headingHeight = 32;
const gapBelow = 16;

interface CellSize {
  readonly most: number;
  readonly width: number;
  readonly height: number;
  readonly gap: number;
}

/** Cell sizes by node count: labeled cards for a few nodes, small squares for thousands. */
const sizes: readonly CellSize[] = [
  { most: 60, width: 164, height: 72, gap: 8 },
  { most: 400, width: 36, height: 36, gap: 4 },
  { most: 1500, width: 20, height: 20, gap: 3 },
  { most: Infinity, width: 12, height: 12, gap: 2 },
];

/** Computes the positions of the cells and group headings in the web UI's grid of client nodes, for a given width. */
export function layOutNodeMap(groups: readonly NodeGroup[], availableWidth: number): MapLayout {
  const count = groups.reduce((sum, { nodes }) => sum + nodes.length, 0);
  const size = sizes.find(({ most }) => count <= most) ?? (sizes.at(-1) as CellSize);
  const columns = Math.max(1, Math.floor((availableWidth + size.gap) / (size.width + size.gap)));
  // Named cells fill the row.
  const named = size.width > 100;
  const width = named ? Math.min(220, (availableWidth - (columns - 1) * size.gap) / columns) : size.width;
  const cells: MapCell[] = [];
  const headings: MapHeading[] = [];
  let y = 0;
  for (const { name, nodes } of groups) {
    headings.push({ text: name, count: nodes.length, y });
    y += headingHeight;
    for (const [at, node] of nodes.entries())
      cells.push({
        node,
        x: (at % columns) * (width + size.gap),
        y: y + Math.floor(at / columns) * (size.height + size.gap),
      });
    y += Math.ceil(nodes.length / columns) * (size.height + size.gap) + gapBelow;
  }
  return { cells, headings, width, height: size.height, total: Math.max(0, y - gapBelow), named };
}

/**
 * Whether two layouts of the web UI's grid of client nodes have the same positions and headings, regardless of which
 * node is in each cell.
 */
export function isSameShape(a: MapLayout, b: MapLayout): boolean {
  return (
    a.cells.length === b.cells.length &&
    a.width === b.width &&
    a.total === b.total &&
    a.headings.every(({ text, count, y }, at) => {
      const other = b.headings[at];
      return other?.text === text && other.count === count && other.y === y;
    })
  );
}

/** Returns the index of the cell at a point in the web UI's grid of client nodes, or -1. Uses binary search. */
export function cellAt({ cells, width, height }: MapLayout, x: number, y: number): number {
  let low = 0;
  let high = cells.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const cell = cells[middle] as MapCell;
    const isIn = y >= cell.y && y < cell.y + height;
    if (isIn && x >= cell.x && x < cell.x + width) return middle;
    if (cell.y + height <= y || (isIn && cell.x < x)) low = middle + 1;
    else high = middle - 1;
  }
  return -1;
}

/** Returns the index of the cell that an arrow key moves to in the web UI's grid of client nodes. */
export function adjacentCell({ cells }: MapLayout, from: number, key: string): number {
  const here = cells[from];
  if (!here) return cells.length > 0 ? 0 : -1;
  if (key === 'ArrowRight') return Math.min(cells.length - 1, from + 1);
  if (key === 'ArrowLeft') return Math.max(0, from - 1);
  const step = key === 'ArrowDown' ? 1 : -1;
  for (let at = from + step; at >= 0 && at < cells.length; at += step) {
    const cell = cells[at] as MapCell;
    if (cell.y !== here.y && (step > 0 ? cell.x >= here.x : cell.x <= here.x)) return at;
  }
  return from;
}
