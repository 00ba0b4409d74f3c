// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACL_GetRefusal } from '@serai/api';
import { denyAll } from '#acl';
import { seededRandom } from '#base';
import { ServerGroup, VirtualClock } from '#testing';
import { DenialLog, maxDenials } from './denials.ts';

const action = { on: 'node', access: 'read' } as const;
const refused = {
  method: 'Node.List',
  caller: { kind: 'token', id: 'a1', name: 'ci' },
  remoteAddress: '127.0.0.1',
  action,
  decision: denyAll.explain(action),
} as const;

test('the most recent denials are kept, each under its own ID', () => {
  const denials = new DenialLog({ clock: new VirtualClock(), random: seededRandom(1) });
  const ids = Array.from({ length: maxDenials + 1 }, () => denials.add(refused).id);
  assert.equal(new Set(ids).size, ids.length);
  assert.equal(denials.find(ids[0] ?? ''), undefined);
  assert.equal(denials.find(ids[1] ?? '')?.caller.id, 'a1');
});

test('a denial can be looked up through any server', async (t) => {
  const group = await ServerGroup.start(t, 3);
  const { id: RequestID } = group.servers[1]?.server.context.denials.add(refused) ?? { id: '' };
  for (const server of group.servers) {
    const { Refusal } = await group.call(server, ACL_GetRefusal, { RequestID });
    assert.deepEqual([Refusal?.ID, Refusal?.Needed], [RequestID, 'read on node'], server.name);
    assert.equal((await group.call(server, ACL_GetRefusal, { RequestID: 'x' })).Refusal, null);
  }
});
