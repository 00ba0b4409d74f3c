// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { AppError, nullLogger, seededRandom } from '#base';
import { advanceUntil, FakeNodeServer, mockAlloc, mockRegistration, VirtualClock } from '#testing';
import {
  fullSyncIntervalMs,
  maxCallLength,
  maxRegistrationsPerCall,
  RegistrationSync,
} from './registration-sync.ts';

const alloc = mockAlloc();
const one = (name: string, overrides: object = {}) =>
  mockRegistration(alloc, { ServiceName: name, ...overrides });

async function setUp(t: TestContext, options: { registered?: boolean } = {}) {
  const clock = new VirtualClock();
  const server = new FakeNodeServer();
  const gate = Promise.withResolvers<void>();
  if (options.registered ?? true) gate.resolve();
  const sync = new RegistrationSync(
    { region: 'global', secretId: 's' },
    { rpc: server.rpc, clock, random: seededRandom(1), log: nullLogger, registered: () => gate.promise },
  );
  t.after(async () => {
    gate.resolve();
    await sync.stop();
  });
  await sync.start();
  const until = (condition: () => boolean) => advanceUntil(clock, condition, {});
  return { clock, server, sync, until, release: () => gate.resolve() };
}

test('nothing is sent before the node is registered', async (t) => {
  const { clock, server, sync, until, release } = await setUp(t, { registered: false });
  sync.set(alloc.ID, [one('a')]);
  await clock.advance(10_000);
  assert.deepEqual(server.serviceCalls, []);
  release();
  await until(() => server.services.size === 1);
});

test('an unchanged registration is sent once', async (t) => {
  const { clock, server, sync, until } = await setUp(t);
  sync.set(alloc.ID, [one('a')]);
  await until(() => server.services.size === 1);
  sync.set(alloc.ID, [one('a')]);
  sync.set(alloc.ID, [one('a'), one('b')]);
  await until(() => server.services.size === 2);
  await clock.advance(60_000);
  assert.equal(server.serviceCalls.length, 2);
  assert.equal(sync.size, 2);
});

test('a periodic full sync restores registrations that the servers lost', async (t) => {
  const { clock, server, sync, until } = await setUp(t);
  sync.set(alloc.ID, [one('a')]);
  await until(() => server.services.size === 1);
  server.services.clear();
  await clock.advance(fullSyncIntervalMs - 1_000);
  assert.equal(server.services.size, 0);
  await clock.advance(fullSyncIntervalMs + 1_000);
  await until(() => server.services.size === 1);
  sync.set(alloc.ID, []);
  await until(() => server.services.size === 0);
  const said = server.serviceCalls.length;
  await clock.advance(5 * fullSyncIntervalMs);
  assert.equal(server.serviceCalls.length, said, 'who has nothing to say is silent');
});

test('frequent check results do not postpone the full sync', async (t) => {
  const { clock, server, sync, until } = await setUp(t);
  sync.set(alloc.ID, [one('a')]);
  await until(() => server.services.size === 1);
  server.services.clear();
  for (let ms = 0; ms <= 2 * fullSyncIntervalMs; ms += 30_000) {
    sync.set(alloc.ID, [one('a')]);
    await clock.advance(30_000);
  }
  assert.equal(server.services.size, 1);
});

test('a service that is added and removed before the sync is only deregistered', async (t) => {
  const { server, sync, until } = await setUp(t);
  sync.set(alloc.ID, [one('a')]);
  sync.set(alloc.ID, []);
  await until(() => server.serviceCalls.length === 1);
  assert.match(server.serviceCalls[0] ?? '', /^-/);
});

test("removing one allocation's services does not affect another's", async (t) => {
  const { server, sync, until } = await setUp(t);
  const other = mockAlloc();
  sync.set(alloc.ID, [one('a')]);
  sync.set(other.ID, [mockRegistration(other)]);
  await until(() => server.services.size === 2);
  sync.set(other.ID, []);
  await sync.untilRemoved(other.ID, new AbortController().signal);
  assert.deepEqual(
    [...server.services.values()].map(({ AllocID }) => AllocID),
    [alloc.ID],
  );
});

test('many registrations are split across calls, and large ones across more calls', async (t) => {
  const { server, sync, until } = await setUp(t);
  let calls = 0;
  const failures: AppError[] = [];
  server.failures.set('ServiceRegistration.Upsert', failures);
  const shift = failures.shift.bind(failures);
  failures.shift = () => {
    calls += 1;
    return shift();
  };
  sync.set(
    alloc.ID,
    Array.from({ length: maxRegistrationsPerCall * 2 + 1 }, (_, i) => one(`s${i}`)),
  );
  await until(() => server.services.size === maxRegistrationsPerCall * 2 + 1);
  assert.equal(calls, 3);
  const large = { Tags: ['x'.repeat(maxCallLength * 0.6)] };
  sync.set(alloc.ID, [one('a', large), one('b', large), one('c', { Tags: ['x'.repeat(maxCallLength)] })]);
  await until(() => [...server.services.values()].some(({ ServiceName }) => ServiceName === 'c'));
  assert.equal(calls, 6);
});

test('waiting for a deregistration ends when it completes or the caller aborts', async (t) => {
  const { server, sync, until } = await setUp(t);
  const { signal } = new AbortController();
  await sync.untilRemoved(alloc.ID, signal);
  sync.set(alloc.ID, [one('a')]);
  await until(() => server.services.size === 1);
  server.failures.set('ServiceRegistration.DeleteByID', [new AppError('unavailable', 'no servers')]);
  sync.set(alloc.ID, []);
  const end = new AbortController();
  const given = sync.untilRemoved(alloc.ID, end.signal);
  end.abort(new Error('enough'));
  await assert.rejects(given, /enough/);
  let removed = false;
  const waiting = sync.untilRemoved(alloc.ID, signal).then(() => {
    removed = true;
  });
  await until(() => removed);
  await waiting;
  assert.equal(server.services.size, 0);
});

test('a removal that fails with "ACL token not found" is retried', async (t) => {
  const { server, sync, until } = await setUp(t);
  sync.set(alloc.ID, [one('a')]);
  await until(() => server.services.size === 1);
  server.failures.set('ServiceRegistration.DeleteByID', [new AppError('denied', 'ACL token not found')]);
  sync.set(alloc.ID, []);
  await until(() => server.services.size === 0);
  assert.equal(server.serviceCalls.filter((call) => call.startsWith('-')).length, 1);
});

test('a deregistration that the servers reject is not retried forever', async (t) => {
  const { clock, server, sync, until } = await setUp(t);
  sync.set(alloc.ID, [one('a')]);
  await until(() => server.services.size === 1);
  server.failures.set('ServiceRegistration.DeleteByID', [new AppError('denied', 'Permission denied')]);
  sync.set(alloc.ID, []);
  await sync.untilRemoved(alloc.ID, new AbortController().signal);
  await clock.advance(60_000);
  assert.deepEqual(
    server.serviceCalls.filter((call) => call.startsWith('-')),
    [],
  );
});

test('a sidecar is in maintenance mode while its service is', async (t) => {
  const { clock, server, sync } = await setUp(t);
  const sidecar = 'a-sidecar-proxy';
  const Mesh = { Service: 'a', ServiceID: 'a', Native: false };
  sync.set(alloc.ID, [
    one('a', { ID: 'a' }),
    one(sidecar, { ID: sidecar, Mesh }),
    one('b', { ID: 'b', Mesh: { Service: 'b', ServiceID: 'b', Native: true } }),
  ]);
  const checkCountsAfter = async (id: string, enable: boolean): Promise<number[]> => {
    const check = { ID: `_service_maintenance:${id}`, Name: '', Type: 'maintenance', Output: '' };
    sync.attachChecks(id, enable ? [{ ...check, Status: 'critical' }] : []);
    await clock.advance(1_000);
    return ['a', sidecar, 'b'].map((each) => server.services.get(each)?.Checks?.length ?? 0);
  };
  assert.deepEqual(await checkCountsAfter('a', true), [1, 1, 0]);
  assert.deepEqual(await checkCountsAfter('a', false), [0, 0, 0]);
  assert.deepEqual(await checkCountsAfter(sidecar, true), [0, 1, 0]);
  assert.deepEqual(await checkCountsAfter('a', true), [1, 1, 0], 'no check ID appears twice');
  assert.deepEqual(await checkCountsAfter('a', false), [0, 1, 0], 'the sidecar keeps its own mode');
  assert.deepEqual(await checkCountsAfter('b', true), [0, 1, 1], 'a native service inherits nothing');
});
