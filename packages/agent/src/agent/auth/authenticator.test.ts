// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACL_Authorize, make, type ReplyOf, routes } from '@serai/api';
import { AppError } from '#base';
import { FakeRpc, VirtualClock } from '#testing';
import { ClientAuthenticator } from './authenticator.ts';

const second = 1_000;

function setUp(options: { readonly enabled?: boolean; readonly ttlMs?: number } = {}) {
  const clock = new VirtualClock();
  const servers: {
    failure?: AppError;
    reply: Partial<ReplyOf<typeof ACL_Authorize>>;
  } = {
    reply: { Enabled: true, AccessorID: 'web', Name: 'web' },
  };
  const rpc = new FakeRpc().on(ACL_Authorize, () => {
    if (servers.failure) throw servers.failure;
    return make(ACL_Authorize.reply, servers.reply);
  });
  const authenticator = new ClientAuthenticator(
    { region: 'global', enabled: true, ttlMs: 30 * second, ...options },
    { rpc, clock },
  );
  const ask = (token = 'secret', fresh = false) =>
    authenticator.authenticate({ token, remoteAddress: '', namespace: 'default', fresh }, routes.agent.self);
  return { clock, servers, rpc, authenticator, ask };
}

const denied = new AppError('denied', 'Permission denied');
const away = new AppError('unavailable', 'No path to region');

test('a client agent caches a token lookup and repeats it after a while', async () => {
  const { clock, rpc, ask } = setUp();
  assert.equal((await ask()).accessorId, 'web');
  await ask();
  assert.equal(rpc.calls.length, 1);
  assert.equal(rpc.last(ACL_Authorize)['Right'], 'agent:read');
  await ask('other');
  assert.equal(rpc.calls.length, 2, 'an answer is for its token only');
  await ask('secret', true);
  assert.equal(rpc.calls.length, 3);
  await clock.advance(2 * second);
  await ask();
  assert.equal(rpc.calls.length, 4);
});

test('a deleted token is denied within a second, regardless of token_ttl', async () => {
  const { clock, servers, ask } = setUp({ ttlMs: 30 * 86_400 * second });
  await ask();
  servers.failure = denied;
  await clock.advance(second);
  await assert.rejects(ask(), denied);
});

test('a denial is not cached, and it evicts the earlier successful lookup', async () => {
  const { servers, ask } = setUp();
  await ask();
  servers.failure = denied;
  await assert.rejects(ask('secret', true), denied);
  await assert.rejects(ask(), denied);
  delete servers.failure;
  await ask();
});

test('during a server outage, cached tokens keep working and uncached ones fail', async () => {
  const { clock, servers, ask } = setUp();
  await ask();
  servers.failure = away;
  await clock.advance(3_600 * second);
  assert.equal((await ask()).accessorId, 'web');
  await assert.rejects(ask('unknown'), away);
});

test('a token is denied once it expires, even during a server outage', async () => {
  const { clock, servers, ask } = setUp();
  servers.reply = { ...servers.reply, ExpirationTime: new Date(clock.nowMs() + 10 * second).toISOString() };
  await ask();
  servers.failure = away;
  await ask();
  await clock.advance(11 * second);
  await assert.rejects(ask(), away);
});

test("an agent without an acl block uses its servers' ACL setting", async () => {
  const { clock, servers, authenticator, rpc, ask } = setUp({ enabled: false });
  servers.failure = away;
  const learning = authenticator.learn(new AbortController().signal);
  await clock.advance(second);
  await ask();
  assert.equal(rpc.calls.length, 1, 'only whether there are ACLs');
  delete servers.failure;
  await clock.advance(31 * second);
  await learning;
  servers.failure = denied;
  await assert.rejects(ask(), denied);
});
