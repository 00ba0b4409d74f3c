// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Allocation } from '@serai/api';
import fc from 'fast-check';
import { mockAlloc } from '#testing';
import { type AcceptedPart, acceptedPart } from './accepted-part.ts';

type Lists = Readonly<Record<string, readonly Allocation[]>>;

const alloc = (ID: string, PreviousAllocation = ''): Allocation => mockAlloc({ ID, PreviousAllocation });

/**
 * Returns the accepted part of a plan. `full` maps each node without capacity to the allocation that must stop to free
 * some.
 */
function part(
  lists: { stop?: Lists; place?: Lists; evict?: Lists },
  full: Readonly<Record<string, string>>,
): AcceptedPart {
  const plan = {
    nodeUpdate: new Map(Object.entries(lists.stop ?? {})),
    nodeAllocation: new Map(Object.entries(lists.place ?? {})),
    nodePreemptions: new Map(Object.entries(lists.evict ?? {})),
  };
  return acceptedPart(plan, ({ nodeUpdate }, nodeId) => {
    const needs = full[nodeId];
    return needs === undefined || (nodeUpdate.get(nodeId) ?? []).some(({ ID }) => ID === needs);
  });
}

const ids = (map: AcceptedPart['nodeUpdate']): string[] =>
  [...map].flatMap(([nodeId, allocs]) => allocs.map(({ ID }) => `${nodeId}/${ID}`));

test('a plan that fits is accepted unchanged', () => {
  const all = part({ stop: { n1: [alloc('old')] }, place: { n2: [alloc('new', 'old')] } }, {});
  assert.deepEqual(
    [ids(all.nodeUpdate), ids(all.nodeAllocation), all.rejectedNodes],
    [['n1/old'], ['n2/new'], []],
  );
});

test('an allocation that is replaced on another node is stopped even if its own node is rejected', () => {
  const { nodeUpdate, nodeAllocation, rejectedNodes } = part(
    { stop: { n1: [alloc('old')] }, place: { n1: [alloc('other')], n2: [alloc('new', 'old')] } },
    { n1: 'never' },
  );
  assert.deepEqual([ids(nodeUpdate), ids(nodeAllocation), rejectedNodes], [['n1/old'], ['n2/new'], ['n1']]);
});

test('an allocation keeps running on any node if its replacement is rejected', () => {
  const { nodeUpdate, nodeAllocation, rejectedNodes } = part(
    {
      stop: { n1: [alloc('old'), alloc('surplus')], n2: [alloc('here')] },
      place: { n2: [alloc('new', 'old'), alloc('new2', 'here')] },
      evict: { n2: [alloc('victim')] },
    },
    { n2: 'never' },
  );
  assert.deepEqual([ids(nodeUpdate), ids(nodeAllocation), rejectedNodes], [['n1/surplus'], [], ['n2']]);
});

test('an allocation that keeps running after a rejection can block another placement', () => {
  const { nodeUpdate, nodeAllocation, nodePreemptions, rejectedNodes } = part(
    {
      stop: { n1: [alloc('a')], n2: [alloc('b')], n3: [alloc('c')] },
      place: { n1: [alloc('b2', 'b')], n2: [alloc('c2', 'c')], n4: [alloc('a2', 'a')] },
      evict: { n1: [alloc('victim')] },
    },
    { n1: 'a', n2: 'b', n4: 'never' },
  );
  assert.deepEqual([ids(nodeUpdate), ids(nodeAllocation), ids(nodePreemptions)], [[], [], []]);
  assert.deepEqual(rejectedNodes, ['n4', 'n1', 'n2']);
});

test('a replacement and its stop are accepted or rejected together, and the accepted part always fits', () => {
  const nodes = ['n0', 'n1', 'n2', 'n3'];
  const where = fc.nat(3);
  const moves = fc.array(fc.record({ from: where, to: where, needs: fc.boolean() }), { maxLength: 10 });
  fc.assert(
    fc.property(moves, fc.array(where, { maxLength: 2 }), (list, full) => {
      const stop: Record<string, Allocation[]> = {};
      const place: Record<string, Allocation[]> = {};
      const needs = new Map<string, string[]>();
      for (const [i, move] of list.entries()) {
        const from = nodes[move.from] ?? '';
        const to = nodes[move.to] ?? '';
        stop[from] = [...(stop[from] ?? []), alloc(`old${i}`)];
        place[to] = [...(place[to] ?? []), alloc(`new${i}`, `old${i}`)];
        if (move.needs) needs.set(from, [...(needs.get(from) ?? []), `old${i}`]);
      }
      const fits = ({ nodeUpdate }: Pick<AcceptedPart, 'nodeUpdate'>, nodeId: string): boolean =>
        !full.includes(nodes.indexOf(nodeId)) &&
        (needs.get(nodeId) ?? []).every((id) => nodeUpdate.get(nodeId)?.some(({ ID }) => ID === id));
      const plan = {
        nodeUpdate: new Map(Object.entries(stop)),
        nodeAllocation: new Map(Object.entries(place)),
        nodePreemptions: new Map(),
      };
      const accepted = acceptedPart(plan, fits);
      const stopped = [...accepted.nodeUpdate.values()].flat().map(({ ID }) => ID.slice(3));
      const placed = [...accepted.nodeAllocation.values()].flat().map(({ ID }) => ID.slice(3));
      assert.deepEqual(stopped.sort(), placed.sort());
      for (const nodeId of accepted.nodeAllocation.keys()) assert.ok(fits(accepted, nodeId));
      for (const allocs of accepted.nodeUpdate.values()) assert.ok(allocs.length > 0);
    }),
  );
});
