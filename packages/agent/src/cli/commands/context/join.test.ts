// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '#base';
import { asInvitationError, parseInvitation } from './join.ts';

const invitation = `serai-1-cli-${'a'.repeat(52)}-${'b'.repeat(13)}-${'c'.repeat(26)}`;

test('a malformed invitation is explained in terms of "context invite"', () => {
  assert.equal(parseInvitation(`${invitation}@m1`).host, 'm1');
  assert.throws(() => parseInvitation(`${invitation}@m1@m2`), /more than one @<host>/);
  assert.throws(() => parseInvitation(`${invitation.slice(0, -1)}@m1`), /not an invitation.*context invite/);
});

test('only the refusal of the invitation itself is reworded', () => {
  const used = new AppError('denied', 'the join token is not valid: it is unknown, expired or used up');
  assert.match(String(asInvitationError(used)), /already used.*context invite/);
  const other = new AppError('denied', 'another CA');
  assert.equal(asInvitationError(other), other);
});
