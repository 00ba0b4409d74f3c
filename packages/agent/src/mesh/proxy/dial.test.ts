// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { MeshDialer } from './dial.ts';

test('a service that stays without instances is refused at once, and a new gap is waited out again', async () => {
  const clock = new VirtualClock();
  const settings = { context: undefined, trustDomain: 'test', endpoints: [] };
  const dialer = new MeshDialer('default/db', () => settings, clock);
  const waitedMs = async (): Promise<number> => {
    const startMs = clock.monotonicMs();
    const refused = assert.rejects(dialer.dial(), /can't reach/).then(() => clock.monotonicMs() - startMs);
    await clock.advance(20_000);
    return refused;
  };
  assert.deepEqual([await waitedMs(), await waitedMs()], [10_000, 0]);
  settings.endpoints = [];
  assert.equal(await waitedMs(), 10_000);
});
