// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CatalogACL_Rights, make } from '@serai/api';
import { AppError, nullLogger } from '#base';
import { advanceUntil, FakeRpc, VirtualClock } from '#testing';
import { allowAll, denyAll } from '../acl/authorizer.ts';
import { AuthorizerCache } from '../acl/authorizer-cache.ts';
import { MemoryCatalog } from '../dns/fixture.ts';
import { CatalogReadCache } from '../dns/read-cache.ts';

/** Servers that can be made to fail every call after five seconds, as unreachable ones do. */
function stage() {
  const clock = new VirtualClock();
  const servers = { failure: undefined as AppError | undefined, calls: 0 };
  const reach = async (): Promise<void> => {
    servers.calls += 1;
    const { failure } = servers;
    if (!failure) return;
    await clock.sleep(5_000, new AbortController().signal);
    throw failure;
  };
  const pass = async (ms: number): Promise<void> => {
    const endMs = clock.monotonicMs() + ms;
    await advanceUntil(clock, () => clock.monotonicMs() >= endMs, { stepMs: 100 });
    await new Promise(setImmediate);
  };
  /** Resolves to a call's result or error code if it ends within `ms`, and otherwise to 'waiting'. */
  const within = async (ms: number, call: Promise<unknown>): Promise<unknown> => {
    const outcome = call.catch((error: unknown) => AppError.from(error).code);
    await new Promise(setImmediate);
    if (ms > 0) await pass(ms);
    return await Promise.race([outcome, new Promise((resolve) => setImmediate(resolve, 'waiting'))]);
  };
  return { clock, servers, reach, pass, within };
}

function dnsStage() {
  const { clock, reach, ...rest } = stage();
  const catalog = new MemoryCatalog([{ node: 'a', service: 'db' }]);
  const instances: MemoryCatalog['instances'] = (query, options) =>
    reach().then(() => catalog.instances(query, options));
  const cache = new CatalogReadCache({ ...catalog, instances }, { clock, log: nullLogger });
  const lookUp = async (stale = true) =>
    (await cache.reader().instances({ service: 'db' }, { token: '', stale, maxStaleMs: 60_000 })).value[0]
      ?.Node.Node;
  return { ...rest, catalog, lookUp };
}

const outage = new AppError('unavailable', 'no servers');

test('during an outage only the first DNS query waits, briefly, and fresh results return afterward', async () => {
  const { servers, catalog, lookUp, pass, within } = dnsStage();
  assert.equal(await lookUp(), 'a');
  servers.failure = outage;
  assert.equal(await within(500, lookUp()), 'a');
  for (let i = 0; i < 3; i++) {
    assert.equal(await within(0, lookUp()), 'a');
    await pass(2_500);
  }
  assert.equal(servers.calls, 3, 'one refresh at a time');
  servers.failure = undefined;
  catalog.set([{ node: 'b', service: 'db' }]);
  await pass(2_500);
  await pass(2_500);
  assert.equal(await lookUp(), 'b');
});

test('a cached DNS result is not used without allow_stale, beyond max_stale, or after a denial', async () => {
  const { servers, lookUp, pass, within } = dnsStage();
  await lookUp();
  servers.failure = outage;
  assert.equal(await within(5_000, lookUp(false)), 'unavailable');
  await pass(60_000);
  assert.equal(await within(5_000, lookUp()), 'unavailable');
  servers.failure = undefined;
  await lookUp();
  servers.failure = new AppError('denied', 'ACL not found');
  assert.equal(await within(5_000, lookUp()), 'a');
  assert.equal(await within(5_000, lookUp()), 'denied');
});

function aclStage(downPolicy: string) {
  const { clock, reach, ...rest } = stage();
  const rpc = new FakeRpc().on(CatalogACL_Rights, async () => {
    await reach();
    return make(CatalogACL_Rights.reply, { Enabled: true, Management: true });
  });
  return { ...rest, cache: new AuthorizerCache({ region: 'global', downPolicy }, { rpc, clock }) };
}

test("a known token's permissions apply at once during an outage, until the servers reject it", async () => {
  const { servers, cache, pass, within } = aclStage('extend-cache');
  await cache.of('known');
  await pass(2_000);
  servers.failure = outage;
  assert.equal(await within(1_000, cache.of('known')), allowAll);
  assert.equal(await within(0, cache.of('known')), allowAll);
  assert.equal(await within(5_000, cache.of('unknown')), 'unavailable');
  servers.failure = new AppError('denied', 'ACL not found');
  await within(5_000, cache.of('known'));
  assert.equal(await within(5_000, cache.of('known')), 'denied');
});

test('with down_policy deny, cached permissions do not outlast the servers', async () => {
  const { servers, cache, pass, within } = aclStage('deny');
  await cache.of('known');
  await pass(2_000);
  servers.failure = outage;
  assert.equal(await within(5_000, cache.of('known')), denyAll);
});
