// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeMap } from '@serai/api';
import { adjacentCell, cellAt, layOutNodeMap } from './layout.ts';
import { applyNodeChanges, groupNodes, type NodeSet } from './node-set.ts';

const empty: NodeSet = new Map();

function mapOf(names: readonly string[], more: Partial<NodeMap> = {}): NodeMap {
  const zeros = names.map(() => 0);
  return {
    All: true,
    Datacenters: ['fra', 'ams'],
    Pools: ['default'],
    Classes: [''],
    ID: names.map((name) => `id-${name}`),
    Name: names,
    Datacenter: names.map((_, at) => at % 2),
    Pool: zeros,
    Class: zeros,
    State: zeros,
    CPU: zeros,
    Memory: names.map(() => 250),
    Disk: zeros,
    MemoryMB: names.map(() => 1024),
    Allocations: zeros,
    Gone: [],
    ...more,
  } as NodeMap;
}

test('cluster changes are applied to the map, and an empty update leaves it unchanged', () => {
  const all = applyNodeChanges(empty, mapOf(['n1', 'n2', 'n10']));
  assert.equal(all.get('id-n1')?.memory, 0.25);
  assert.equal(applyNodeChanges(all, mapOf([], { All: false })), all);
  const later = applyNodeChanges(all, mapOf(['n2'], { All: false, Memory: [900], Gone: ['id-n1'] }));
  assert.deepEqual([...later.keys()], ['id-n2', 'id-n10']);
  assert.equal(later.get('id-n2')?.memory, 0.9);
});

test('nodes are sorted by name within their group and can be looked up by position', () => {
  for (const count of [3, 300, 1000, 5000]) {
    const names = Array.from({ length: count }, (_, at) => `n${at}`);
    const groups = groupNodes(applyNodeChanges(empty, mapOf(names)).values(), 'datacenter');
    assert.deepEqual(
      groups.map(({ name }) => name),
      ['ams', 'fra'],
    );
    for (const container of [300, 1100]) {
      const layout = layOutNodeMap(groups, container);
      assert.equal(layout.cells.length, count);
      for (const [at, { x, y }] of layout.cells.entries()) {
        assert.ok(x + layout.width <= container + 0.01 && y + layout.height <= layout.total);
        assert.equal(cellAt(layout, x + 1, y + 1), at);
      }
      assert.equal(cellAt(layout, 1, 1), -1, 'a heading is no node');
      assert.equal(adjacentCell(layout, 0, 'ArrowLeft'), 0);
      assert.equal(adjacentCell(layout, 0, 'ArrowRight'), 1);
      const below = adjacentCell(layout, 0, 'ArrowDown');
      if (count > 3) assert.equal(adjacentCell(layout, below, 'ArrowUp'), 0);
    }
  }
});
