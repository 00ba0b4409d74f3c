// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CatalogSession, make } from '@serai/api';
import type { StateReader } from '#state';
import { VirtualClock } from '#testing';
import { SessionTimers } from './session-timers.ts';

const session = make(CatalogSession, { ID: 's', TTL: '10s' });
const state = { list: () => [session] } as unknown as StateReader;

test('a session that is not renewed expires between one and two TTLs', async () => {
  const clock = new VirtualClock();
  const ended: string[] = [];
  const timers = new SessionTimers({ clock, onExpired: (id) => ended.push(id) });
  timers.enable(state);
  await clock.advance(10_000);
  assert.deepEqual(ended, [], 'not before its time');
  timers.renew(session);
  await clock.advance(19_000);
  assert.deepEqual(ended, [], 'a renewal gives it all of its time again');
  await clock.advance(1_000);
  assert.deepEqual(ended, ['s']);
});

test("a new leader restarts every session's TTL, and the old leader stops expiring sessions", async () => {
  const clock = new VirtualClock();
  const ended: string[] = [];
  const leader = (name: string) => new SessionTimers({ clock, onExpired: () => ended.push(name) });
  const old = leader('old');
  const next = leader('next');
  old.enable(state);
  await clock.advance(19_000);
  old.disable();
  next.enable(state);
  await clock.advance(19_000);
  assert.deepEqual(ended, []);
  await clock.advance(1_000);
  assert.deepEqual(ended, ['next']);
});
