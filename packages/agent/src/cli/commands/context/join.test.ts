// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '#base';
import { FakeTerminal, VirtualClock } from '#testing';
import { asInvitationError, parseInvitation, waitForRestart } from './join.ts';

const invitation = `serai-1-cli-${'a'.repeat(52)}-${'b'.repeat(13)}-${'c'.repeat(26)}`;

test('a malformed invitation is explained in terms of "context invite"', () => {
  assert.equal(parseInvitation(`${invitation}@m1`).host, 'm1');
  assert.throws(() => parseInvitation(`${invitation}@m1@m2`), /more than one @<host>/);
  assert.throws(() => parseInvitation(`${invitation.slice(0, -1)}@m1`), /not an invitation.*context invite/);
});

test('only the refusal of the invitation itself is reworded', () => {
  const used = new AppError('denied', 'the join token is not valid', { reason: 'join-token-invalid' });
  assert.match(String(asInvitationError(used)), /already used.*context invite/);
  const other = new AppError('denied', 'another CA');
  assert.equal(asInvitationError(other), other);
});

test('a restarting server is waited for, but not forever', async () => {
  const clock = new VirtualClock();
  const ui = new FakeTerminal();
  const wait = (code: string, failures: number): Promise<void> => {
    let left = failures;
    return waitForRestart({ clock, ui, signal: new AbortController().signal }, 'https://m1', async () => {
      if (left-- > 0) throw new AppError('unavailable', code, { context: { code } });
    });
  };
  await Promise.all([wait('ECONNREFUSED', 3), clock.advance(3_000)]);
  assert.equal(ui.err, '==> https://m1 may be restarting: waiting up to 60 seconds\n');
  await Promise.all([assert.rejects(wait('ECONNREFUSED', 1_000), /ECONNREFUSED/), clock.advance(60_000)]);
  await assert.rejects(wait('ETIMEDOUT', 1), /ETIMEDOUT/);
});
