// SPDX-License-Identifier: MPL-2.0
// Secrets for templates: where they lie, and when they are asked for again.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { AppError, nullLogger, seededRandom } from '#base';
import type { Dependency, VaultSecret } from '#template';
import { FakeVault, VirtualClock } from '#testing';
import type { VaultResponse } from '../vault-client.ts';
import type { VaultLeaseRecord, VaultLeaseStore } from './lease-store.ts';
import { secretRefreshMs, secretVersionOf } from './secret-lifetime.ts';
import { doubledDataPath, secretApiPath, type VaultMount } from './secret-path.ts';
import { type VaultSession, VaultSource } from './vault-source.ts';

const minute = 60_000;

interface Scene {
  readonly clock: VirtualClock;
  readonly vault: FakeVault;
  readonly doubts: () => number;
  /** what a template gets, as long as the source is watched */
  watch(dependency: Dependency): {
    readonly values: unknown[];
    readonly failed: Promise<AppError>;
    stop(): void;
  };
}

function scene(t: TestContext): Scene {
  const clock = new VirtualClock();
  const vault = new FakeVault(clock);
  const kept = new Map<string, VaultLeaseRecord>();
  const leases: VaultLeaseStore = {
    load: async (key) => kept.get(key),
    store: async (key, record) => void kept.set(key, record),
    forget: async (key) => void kept.delete(key),
  };
  let doubts = 0;
  const own = {
    caller: vault,
    token: vault.root,
    namespace: '',
    replaced: new AbortController().signal,
    recheck: async () => void doubts++,
  } as unknown as VaultSession;
  const make = (): VaultSource =>
    new VaultSource({
      vault: async () => own,
      leadMs: 20_000,
      leases,
      defaultLeaseMs: 5 * minute,
      clock,
      random: seededRandom(1),
      log: nullLogger,
    });
  return {
    clock,
    vault,
    doubts: () => doubts,
    watch: (dependency) => {
      const end = new AbortController();
      t.after(() => end.abort());
      const values: unknown[] = [];
      const follow = async (): Promise<never> => {
        for await (const { value } of make().watch(dependency, end.signal)) values.push(value);
        throw new Error('it ended');
      };
      const failed = follow().catch((error: unknown) => AppError.from(error));
      return { values, failed, stop: () => end.abort() };
    },
  };
}

const read = (path: string): Dependency => ({ kind: 'vault.read', path });
const dataOf = (value: unknown): unknown => (value as VaultSecret).Data;

test('a value of the key-value engine is read again, and told when it is another', async (t) => {
  const { clock, vault, watch } = scene(t);
  vault.secrets.set('secret/data/db', { data: { password: 'one' } });
  // With and without `data/`: both are written in templates.
  const [short, long] = [watch(read('secret/db')), watch(read('secret/data/db'))];
  await clock.advance(minute);
  vault.secrets.set('secret/data/db', { data: { password: 'two' } });
  await clock.advance(20 * minute);
  const expected = [{ data: { password: 'one' } }, { data: { password: 'two' } }];
  assert.deepEqual(short.values.map(dataOf), expected);
  assert.deepEqual(long.values.map(dataOf), expected);
  vault.failure = new AppError('unavailable', 'Vault returned 503: Vault is sealed');
  await clock.advance(10 * minute);
  assert.match((await short.failed).message, /sealed/);
});

test('what is not there is told with what to write; what "kv put secret/data/x" stored is found', async (t) => {
  const { clock, vault, watch } = scene(t);
  const missing = watch(read('secret/data/db'));
  await clock.advance(1);
  const { code, message } = await missing.failed;
  assert.deepEqual(
    [code, /write one with "vault kv put secret\/db key=value"/.test(message)],
    ['not-found', true],
  );
  vault.secrets.set('secret/data/data/db', { data: { password: 'one' } });
  const found = watch(read('secret/data/db'));
  await clock.advance(1);
  assert.deepEqual(found.values.map(dataOf), [{ data: { password: 'one' } }]);
});

test('a lease is renewed, outlives the agent, and is taken anew when its end has come', async (t) => {
  const { clock, vault, watch } = scene(t);
  let made = 0;
  let ended = false;
  const call = vault.call.bind(vault);
  vault.call = async (of): Promise<VaultResponse> => {
    const lease = { leaseSeconds: 3_600, renewable: true };
    if (of.path.startsWith('sys/internal/ui/mounts/')) throw new AppError('not-found', 'no such path');
    if (of.path === 'database/creds/web') {
      ended = false;
      return {
        ...(await call({ path: 'sys/seal-status' })),
        ...lease,
        leaseId: `l${++made}`,
        data: { username: `u${made}` },
      };
    }
    if (!of.path.startsWith('sys/leases/')) return await call(of);
    if (ended) throw new AppError('invalid', 'lease not found');
    return { ...(await call({ path: 'sys/seal-status' })), ...lease };
  };
  const first = watch(read('database/creds/web'));
  await clock.advance(300 * minute);
  assert.deepEqual(first.values.map(dataOf), [{ username: 'u1' }]);
  first.stop();
  const second = watch(read('database/creds/web'));
  await clock.advance(300 * minute);
  assert.deepEqual(second.values.map(dataOf), [{ username: 'u1' }]);
  ended = true;
  await clock.advance(60 * minute);
  assert.deepEqual(second.values.map(dataOf), [{ username: 'u1' }, { username: 'u2' }]);
});

test('a refusal lets the task look at its token', async (t) => {
  const { clock, vault, watch, doubts } = scene(t);
  const call = vault.call.bind(vault);
  vault.call = async (of): Promise<VaultResponse> => {
    if (of.path === 'secret/data/db') throw new AppError('denied', 'Vault returned 403');
    return await call(of);
  };
  const refused = watch(read('secret/db'));
  await clock.advance(1);
  const { code, message } = await refused.failed;
  assert.equal(code, 'denied');
  assert.match(message, /serai vault setup -read secret\/data\/db$/);
  assert.equal(doubts(), 1);
});

test('paths of both versions of the key-value engine', () => {
  const two: VaultMount = { path: 'secret/', isKeyValue: true, version: 2 };
  const one: VaultMount = { ...two, version: 1 };
  assert.equal(secretApiPath('/secret/db', two, 'data'), 'secret/data/db');
  assert.equal(secretApiPath('secret/metadata/db', two, 'data'), 'secret/metadata/db');
  assert.equal(secretApiPath('secret/database', two, 'data'), 'secret/data/database');
  assert.equal(secretApiPath('secret/', two, 'metadata'), 'secret/metadata/');
  assert.equal(secretApiPath('secret', two, 'metadata'), 'secret/metadata/');
  assert.equal(secretApiPath('secret/subkeys/db', two, 'data'), 'secret/subkeys/db');
  assert.equal(secretApiPath('secret/db', one, 'data'), 'secret/db');
  assert.equal(doubledDataPath('secret/data/db', two), 'secret/data/data/db');
  assert.equal(doubledDataPath('secret/data/db', one), undefined);
});

test('when a secret is read again', () => {
  const answer = (data: object, leaseSeconds = 0): VaultResponse =>
    ({ data, leaseSeconds, leaseId: '', renewable: false }) as unknown as VaultResponse;
  const of = { nowMs: 0, random: 0, defaultLeaseMs: 300_000, isKeyValue: false, countdownAgeMs: 3_000_000 };
  const waits: readonly (readonly [VaultResponse, number, object?])[] = [
    [answer({}), 255_000],
    [answer({}, 100), 85_000],
    [answer({ value: 'x' }, 2_764_800), 255_000, { isKeyValue: true }],
    [answer({ rotation_period: 600, ttl: 90 }), 91_000],
    [answer({ secret_id_ttl: 60 }), 61_000],
    [answer({ rotation_schedule: '0 * * * *', ttl: 30 }), 31_000],
    [answer({ rotation_schedule: '0 * * * *', ttl: 0 }), 2_000],
    [answer({ rotation_schedule: '0 * * * *', ttl: 3_599 }), 2_000, { countdownAgeMs: 0 }],
    [answer({ rotation_schedule: '0 * * * *', ttl: 3_591 }), 8_000, { countdownAgeMs: 8_000 }],
    [answer({ rotation_period: 86_400, ttl: 80_000 }), 255_000],
    [answer({ rotation_period: 600, ttl: 0 }), 255_000, { isKeyValue: true }],
  ];
  for (const [given, ms, more] of waits)
    assert.equal(Math.round(secretRefreshMs(given, { ...of, ...more })), ms);
});

test("a static role's countdown is not a change", () => {
  const version = (password: string, ttl: number): string =>
    secretVersionOf({ data: { rotation_period: 60, password, ttl } } as unknown as VaultResponse, false);
  assert.equal(version('one', 50), version('one', 40));
  assert.notEqual(version('one', 50), version('two', 50));
});

test('a scheduled rotation that Vault carries out late is noticed within seconds', async (t) => {
  const { clock, vault, watch } = scene(t);
  const answer = { data: {}, leaseId: '', leaseSeconds: 0, auth: null };
  t.mock.method(vault, 'call', async () => ({ ...answer }));
  const role = (password: string, ttl: number): void => {
    answer.data = { rotation_schedule: '0 * * * *', password, ttl };
  };
  role('one', 100);
  const { values } = watch(read('database/static-creds/app'));
  await clock.advance(10 * minute);
  role('one', 3_599);
  await clock.advance(102_000);
  const before = values.length;
  role('two', 3_590);
  await clock.advance(102_000);
  assert.deepEqual([before, values.length], [1, 2]);
});

test('the parts of a pem_bundle are separated', async (t) => {
  const { clock, vault, watch } = scene(t);
  const pem = (type: string, body: string): string =>
    `-----BEGIN ${type}-----\n${body}\n-----END ${type}-----`;
  const [key, leaf, ca] = [
    pem('EC PRIVATE KEY', 'a2V5'),
    pem('CERTIFICATE', 'bGVhZg=='),
    pem('CERTIFICATE', 'Y2E='),
  ];
  const bundle = [key, leaf, ca].join('\n');
  const data = { certificate: bundle, private_key: bundle, issuing_ca: ca };
  t.mock.method(vault, 'call', async () => ({ data, leaseId: '', leaseSeconds: 0, auth: null }));
  const { values } = watch({ kind: 'vault.pki', path: 'pki/issue/web', data: {} } as Dependency);
  await clock.advance(1);
  assert.deepEqual(values, [{ Cert: leaf, Key: key, CA: ca, CAChain: [ca] }]);
});
