// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { findTargetNode } from './nodes.ts';

test("a named node is pinned by its ID, unless the token can't read nodes", async () => {
  const node = { ID: 'ab12', Name: 'm1', Status: 'ready', Attributes: { 'unique.hostname': 'm1' } };
  const pinOf = async (Allowed: boolean): Promise<unknown> => {
    const responses = new Map<unknown, unknown>([
      [routes.aclExplain.may, { Answers: [{ Allowed }] }],
      [routes.nodes.list, [node]],
      [routes.nodes.get, node],
    ]);
    const client = { value: async (route: unknown) => responses.get(route) };
    return (await findTargetNode({ client, address: '' } as never, 'm1')).pin;
  };
  assert.deepEqual(await pinOf(true), { id: 'ab12', hostname: 'm1' });
  assert.deepEqual(await pinOf(false), { hostname: 'm1' });
});
