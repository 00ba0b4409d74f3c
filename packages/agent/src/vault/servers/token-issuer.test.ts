// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, nullLogger, nullMetrics, Secret, seededRandom } from '#base';
import { FakeVault, VirtualClock } from '#testing';
import type { VaultCaller } from '../vault-client.ts';
import type { TokenAuthMode } from './options.ts';
import { checkServerToken } from './server-token.ts';
import { renewBackoffMs, VaultTokenIssuer } from './token-issuer.ts';

const facts = { policies: ['nomad-server'], renewable: true, ttl: 100, creation_ttl: 259_200, role: '' };
const role = { renewable: true, token_period: 259_200, token_explicit_max_ttl: 0 };

/** Returns a fake Vault caller that responds by path. Paths that are not listed do not exist. */
function answering(answers: Readonly<Record<string, object>>): VaultCaller {
  const nothing = { requestId: '', leaseId: '', leaseSeconds: 0, renewable: false, warnings: [] };
  return {
    call: async ({ path, body }) => {
      const asked = (body as { readonly path?: string } | undefined)?.path;
      const data =
        answers[path] ??
        (asked === undefined ? undefined : { [asked]: answers[`can ${asked}`] ?? ['update', 'read'] });
      if (!data) throw new AppError('not-found', `Vault returned 404 for "${path}"`);
      return { ...nothing, data: data as Record<string, unknown>, auth: undefined, wrap: undefined };
    },
  };
}

test('a server token that cannot create tokens is reported with the fix', async () => {
  const check = async (answers: object, rules: object = {}): Promise<string> => {
    const vault = answering({
      'auth/token/lookup-self': facts,
      'auth/token/roles/nomad-cluster': role,
      ...answers,
    });
    const usual = { token: new Secret('x'), role: 'nomad-cluster', allowUnauthenticated: true };
    return await checkServerToken(vault, { ...usual, ...rules }).then(
      (token) => token.role,
      (error: Error) => error.message,
    );
  };
  const self = (changed: object): object => ({ 'auth/token/lookup-self': { ...facts, ...changed } });
  const withRole = (changed: object): object => ({
    'auth/token/roles/nomad-cluster': { ...role, ...changed },
  });
  assert.equal(await check({}), 'nomad-cluster');
  assert.equal(await check(self({ role: 'nomad-cluster' }), { role: '' }), 'nomad-cluster');
  assert.equal(await check(self({ policies: ['root'], creation_ttl: 0, ttl: 0 }), { role: '' }), '');
  // The token from the long guide is created without a role, and no role is configured.
  assert.match(await check({}, { role: '' }), /^token role name must be set .* vault\.create_from_role/);
  // With workload identity, a token may be there only for `tls.vault_pki`.
  assert.equal(await check({}, { role: '', isOptional: true }), '');
  assert.match(await check(self({ renewable: false })), /^Vault token is not renewable or root/);
  assert.match(
    await check(self({ policies: ['root'], renewable: false })),
    /^Vault token has a TTL but is not renewable/,
  );
  assert.match(await check(self({ creation_ttl: 0 })), /^invalid lease duration of zero/);
  assert.match(await check(self({ ttl: 0 })), /^token TTL is zero/);
  assert.match(
    await check({ 'can auth/token/roles/nomad-cluster': ['deny'] }),
    /capabilities \["read" "root"\] on "auth\/token\/roles\/nomad-cluster"; has \[deny\]: add path/,
  );
  assert.match(await check({}, { role: 'other' }), /^Role "other" does not exist/);
  assert.match(await check(withRole({ renewable: false })), /^Role must allow tokens to be renewed/);
  assert.match(await check(withRole({ token_explicit_max_ttl: 5 })), /can not use an explicit max ttl/);
  assert.match(await check(withRole({ token_period: 0 })), /must have a non-zero period/);
});

const auth: TokenAuthMode = {
  kind: 'token',
  token: new Secret('server'),
  role: '',
  allowUnauthenticated: true,
  taskTokenTtlMs: 3_600_000,
};

test('a server starts without Vault, connects later, and keeps renewing its token', async (t) => {
  const clock = new VirtualClock();
  const vault = new FakeVault(clock);
  vault.add('server', { role: 'nomad-cluster', policies: ['nomad-server'], period: 3_600 });
  const tools = { clock, random: seededRandom(1), log: nullLogger, metrics: nullMetrics };
  const issuer = new VaultTokenIssuer(auth, { ...tools, vault });
  t.after(() => issuer.stop());
  const create = () => issuer.create({ body: {}, wrapSeconds: 60, namespace: '' });
  await assert.rejects(create(), /Connection to Vault has not been established/);
  vault.failure = new AppError('unavailable', 'vault at x can not be asked: refused');
  issuer.start();
  await clock.advance(100);
  await assert.rejects(create(), /failed to establish connection to Vault: vault at x/);
  vault.failure = undefined;
  await clock.advance(40_000);
  assert.ok((await create()).accessor);
  const renewals = (): number => vault.calls.filter(({ path }) => path === 'auth/token/renew-self').length;
  for (let hour = 0; hour < 10; hour++) await clock.advance(3_600_000);
  assert.ok(renewals() >= 18 && renewals() <= 22, `${renewals()} renewals in ten hours`);
  assert.ok((await create()).accessor, 'its token still lives');
  // During a half-hour outage, the issuer keeps retrying with backoff.
  vault.failure = new AppError('unavailable', 'Vault returned 503: Vault is sealed');
  const before = vault.calls.length;
  await clock.advance(1_800_000);
  assert.ok(vault.calls.length - before < 120, `${vault.calls.length - before} calls`);
  vault.failure = undefined;
  await clock.advance(60_000);
  assert.ok((await create()).accessor);
});

test('the renewal backoff grows, ends before the token expires, and has a minimum', () => {
  assert.ok(renewBackoffMs(1, 600_000, 0) < renewBackoffMs(5, 600_000, 0));
  assert.equal(renewBackoffMs(50, 20_000, 1), 10_000);
  assert.equal(renewBackoffMs(1, 100, 0), 5_000);
  assert.ok(renewBackoffMs(1, -1, 0) >= 60_000);
});
