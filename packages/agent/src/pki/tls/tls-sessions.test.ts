// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { VirtualClock } from '#testing';
import type { PeerIdentity } from '../names/peer-identity.ts';
import { retireMs, revokedGraceMs, TlsSessions } from './tls-sessions.ts';

const peer = (keyId: string): PeerIdentity => ({
  names: [],
  roles: [],
  certified: undefined,
  serial: '01',
  keyId,
  issuer: '',
  notBeforeMs: 0,
  notAfterMs: 0,
});

function stage() {
  const clock = new VirtualClock();
  const sessions = new TlsSessions({ clock, log: nullLogger });
  const events: string[] = [];
  const open = (name: string, generation: number, who: PeerIdentity | undefined = peer(name)) =>
    sessions.track({
      encrypted: true,
      peer: who,
      generation,
      kind: 'rpc',
      remote: name,
      drain: () => events.push(`drain ${name}`),
      destroy: () => events.push(`cut ${name}`),
    });
  return { clock, sessions, events, open };
}

test('a sweep closes only rejected connections, and only once', () => {
  const { sessions, events, open } = stage();
  open('a', 1);
  open('b', 1);
  open('anonymous', 1, undefined);
  const refused = ({ keyId }: PeerIdentity): string | undefined => (keyId === 'a' ? 'revoked' : undefined);
  assert.equal(sessions.sweep(refused), 1);
  assert.equal(sessions.sweep(refused), 0);
  assert.deepEqual(events, ['cut a']);
  assert.equal(sessions.count, 2);
});

test('old connections are drained immediately and closed after the timeout, and new or ended ones are untouched', async () => {
  const { clock, sessions, events, open } = stage();
  open('old', 1);
  const ended = open('ended', 1);
  open('new', 2);
  sessions.retireBefore(2);
  assert.deepEqual(events, ['drain old', 'drain ended']);
  ended.end();
  await clock.advance(retireMs - 1);
  assert.equal(events.length, 2);
  await clock.advance(1);
  assert.deepEqual(events.slice(2), ['cut old']);
  assert.equal(sessions.count, 1);
});

test('a connection whose handshake began before the change is drained as soon as it is registered', async () => {
  const { clock, sessions, events, open } = stage();
  sessions.retireBefore(2);
  open('late', 1);
  assert.deepEqual(events, ['drain late']);
  await clock.advance(retireMs);
  assert.deepEqual(events, ['drain late', 'cut late']);
});

test('a revoked connection that can finish its responses is closed after the grace period', async () => {
  const { clock, sessions, events } = stage();
  sessions.track({
    encrypted: true,
    peer: peer('a'),
    generation: 1,
    kind: 'http',
    remote: 'a',
    drain: () => {},
    finish: () => events.push('finish'),
    destroy: () => events.push('cut'),
  });
  sessions.sweep(() => 'revoked');
  assert.deepEqual(events, ['finish']);
  await clock.advance(revokedGraceMs);
  assert.deepEqual(events, ['finish', 'cut']);
});
