// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sandboxRequests } from './sandbox-requests.ts';
import {
  allowsRoot,
  optionDenyingUser,
  publishedUserPolicy,
  userAttributes,
  userPolicy,
} from './task-users.ts';

const exec = (options: Readonly<Record<string, string>> = {}) =>
  userPolicy(options, { driver: 'exec', isSandboxed: true });

test('sandboxed tasks run only as nobody by default', () => {
  for (const user of ['', 'nobody', '65534']) assert.equal(optionDenyingUser(exec(), user), undefined);
  for (const user of ['root', '0']) assert.equal(optionDenyingUser(exec(), user), 'user.denylist');
  for (const user of ['postgres', '101', '00', 'nobody:root', '*'])
    assert.equal(optionDenyingUser(exec(), user), 'user.allowlist');
});

test('the allowlist adds users, and never root under any name', () => {
  const policy = exec({ 'user.allowlist': 'app, toor' });
  assert.equal(optionDenyingUser(policy, 'app', { name: 'app', uid: 1000 }), undefined);
  assert.equal(optionDenyingUser(policy, 'toor', { name: 'toor', uid: 0 }), 'user.denylist');
  assert.equal(allowsRoot(exec({ 'user.allowlist': '*' })), false);
});

test('a client that allows root allows every user, unless it has an allowlist', () => {
  const open = { 'user.denylist': 'Administrator' };
  assert.equal(allowsRoot(exec(open)), true);
  assert.equal(optionDenyingUser(exec(open), 'postgres'), undefined);
  assert.equal(allowsRoot(exec({ ...open, 'user.allowlist': 'app' })), false);
});

test('other drivers get the denylist only when they are listed as checked', () => {
  const raw = (options: Readonly<Record<string, string>>) =>
    userPolicy(options, { driver: 'raw_exec', isSandboxed: false });
  assert.equal(allowsRoot(raw({})), true);
  assert.equal(allowsRoot(raw({ 'user.checked_drivers': 'raw_exec' })), false);
  assert.equal(optionDenyingUser(raw({ 'user.checked_drivers': 'raw_exec' }), 'postgres'), undefined);
});

test('servers decide as the client does, and leave the decision to a client that publishes nothing', () => {
  for (const options of [{}, { 'user.allowlist': 'app' }, { 'user.denylist': '' }])
    for (const user of ['nobody', 'app', 'root', '0', 'postgres']) {
      const published = publishedUserPolicy('exec', userAttributes('exec', exec(options)));
      assert.equal(optionDenyingUser(published, user), optionDenyingUser(exec(options), user));
    }
  assert.equal(allowsRoot(publishedUserPolicy('exec', {})), true);
});

test('a denial suggests the allowlist alone only where that is enough', () => {
  const advice = (User: string) => sandboxRequests({ Driver: 'exec', Config: {}, User })[0]?.advice;
  assert.match(advice('nobody:shadow') ?? '', /does not support user:group/);
  assert.match(advice('12345') ?? '', /create an account with uid 12345 .*"user.allowlist" = "12345"/);
  for (const user of ['daemon', 'root', '0']) assert.equal(advice(user), undefined);
});
