// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { ConnectionTable, maxNodeConnections } from './connections.ts';

test("limit: connections beyond the node's maximum are refused, whatever their namespace", () => {
  const table = new ConnectionTable(new VirtualClock());
  const socket = { once: () => {} } as unknown as Socket;
  const admit = (name: string) =>
    table.admit({ kind: 'inbound', allocId: name, identity: `ns-${name}/db`, socket: '', local: '' }, socket);
  for (let i = 0; i < maxNodeConnections; i++) assert.equal(admit(String(i % 100)), undefined);
  assert.match(admit('new') ?? '', /^the node has reached its limit/);
});
