// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Guests } from './guests.ts';

test("an operator's task of root is known beside a confined one, whose account it may change to", async () => {
  const guests = new Guests(async () => {});
  const add = async (allocId: string, uid: number) => {
    await guests.put({ allocId, namespace: allocId, services: [], isConfined: uid > 0 });
    await guests.setSource(allocId, 'web', { cgroup: `/serai.slice/task-${allocId}`, uid });
    return guests.filtered().map((guest) => guest.allocId);
  };
  assert.deepEqual(await add('operator', 0), []);
  assert.deepEqual(await add('tenant', 65_534), ['operator', 'tenant']);
});
