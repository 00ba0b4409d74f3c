// SPDX-License-Identifier: MPL-2.0
// Tests responses in which newer Vault versions and OpenBao differ from the version that the suite runs against.

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { AppError, Secret, systemClock, systemRandom } from '#base';
import {
  identitySetup,
  lookUpSelf,
  renewSelf,
  unsafeVaultRoles,
  unwrapAuth,
  type VaultCaller,
  VaultClient,
  type VaultRequest,
  type VaultResponse,
  type VaultSetup,
  vaultStatus,
} from '#vault';

interface Recorded {
  readonly status: number;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Starts a fake Vault that sends these responses in order, and then repeats the last one. */
async function answering(
  t: TestContext,
  ...answers: readonly Recorded[]
): Promise<{ readonly vault: VaultClient; readonly asked: IncomingMessage[]; readonly address: string }> {
  const asked: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const { status, body, headers } = answers[Math.min(asked.length, answers.length - 1)] ?? { status: 500 };
    asked.push(request);
    request.resume();
    response.writeHead(status, headers).end(body && JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const of = { address, namespace: 'team', tls: { serverName: '', skipVerify: false } };
  const vault = new VaultClient(of, { clock: systemClock, random: systemRandom, retryDelaysMs: [1, 1] });
  t.after(() => {
    vault.close();
    server.close();
  });
  return { vault, asked, address };
}

const token = new Secret('hvs.CAESIJ-one');

test('tokens are treated as opaque, including long Vault tokens and OpenBao namespace tokens', async (t) => {
  for (const text of ['hvs.CAESIJ-long_one', 's.abcdef.k3Yd1', 'hvb.batch']) {
    const auth = {
      client_token: text,
      accessor: 'a',
      policies: ['p'],
      lease_duration: 1_800,
      renewable: true,
    };
    const { vault, asked } = await answering(t, { status: 200, body: { request_id: 'r', auth, data: null } });
    assert.equal((await unwrapAuth(vault, { token })).token.reveal(), text);
    assert.equal(asked[0]?.headers['x-vault-namespace'], 'team');
  }
});

test('a redirect from a standby node to the active node keeps the method, body and token', async (t) => {
  const auth = { client_token: 'x', lease_duration: 5, renewable: true };
  const active = await answering(t, { status: 200, body: { auth } });
  const location = `${active.address}/v1/auth/token/renew-self`;
  const standby = await answering(t, { status: 307, headers: { location } });
  assert.equal((await renewSelf(standby.vault, { token })).leaseSeconds, 5);
  const [got] = active.asked;
  assert.deepEqual([got?.method, got?.headers['x-vault-token']], ['POST', token.reveal()]);
  const elsewhere = await answering(t, { status: 307, headers: { location: 'https://127.0.0.1:1/v1/x' } });
  await assert.rejects(renewSelf(elsewhere.vault, { token }), /not followed/);
});

test('transient errors are retried: replication lag, rate limits and a change of the active node', async (t) => {
  const body = { request_id: 'r', data: { policies: ['p'], ttl: 1, role: 'x' } };
  for (const status of [412, 429, 500, 503]) {
    const { vault, asked } = await answering(
      t,
      { status, body: { errors: ['not now'] } },
      { status: 200, body },
    );
    assert.equal((await lookUpSelf(vault, token)).role, 'x');
    assert.equal(asked.length, 2);
  }
  const sealed = await answering(t, { status: 503, body: { errors: ['Vault is sealed'] } });
  const error = await lookUpSelf(sealed.vault, token).catch((each: unknown) => AppError.from(each));
  assert.ok(error instanceof AppError);
  assert.deepEqual([error.code, sealed.asked.length], ['unavailable', 3]);
  assert.match(error.message, /returned 503 for "auth\/token\/lookup-self": Vault is sealed/);
});

test('the OpenBao version is reported as is, without being interpreted', async (t) => {
  const body = { type: 'shamir', sealed: false, version: '2.5.0', cluster_name: 'bao', cluster_id: 'id' };
  const { vault } = await answering(t, { status: 200, body });
  assert.deepEqual(await vaultStatus(vault), {
    version: '2.5.0',
    sealed: false,
    clusterName: 'bao',
    clusterId: 'id',
  });
});

/** Returns a fake that enforces the documented rules of `auth/jwt/config` in Vault 1.2 and later. */
function jwtConfig(): { readonly vault: VaultCaller; readonly written: Readonly<Record<string, unknown>>[] } {
  const ways = ['oidc_discovery_url', 'jwks_url', 'jwt_validation_pubkeys'];
  const none = { oidc_discovery_url: '', jwks_url: '', jwks_ca_pem: '', jwt_validation_pubkeys: [] };
  const written: Readonly<Record<string, unknown>>[] = [];
  const answer = (data: object): VaultResponse =>
    ({ requestId: 'r', data, leaseId: '', leaseSeconds: 0, renewable: false, warnings: [] }) as never;
  const call = async ({ path, body }: VaultRequest): Promise<VaultResponse> => {
    if (path === 'sys/auth') return answer({ 'jwt-nomad/': { accessor: 'auth_jwt_1' } });
    if (path !== 'auth/jwt-nomad/config') return answer({});
    if (!body) return answer({ ...none, ...written.at(-1) });
    if (ways.filter((way) => way in body).length !== 1)
      throw new AppError('invalid', `Vault returned 400: exactly one of ${ways.join(', ')} must be set`);
    written.push(body as Readonly<Record<string, unknown>>);
    return answer({});
  };
  return { vault: { call }, written };
}

test('setup with a JWKS URL replaces the keys that Vault was configured with before', async () => {
  const { vault, written } = jwtConfig();
  const { publicKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const url = { kind: 'url', url: 'https://serai.example.com/.well-known/jwks.json', caPem: 'PEM' } as const;
  const setUp = async (keys: VaultSetup['keys']): Promise<string | undefined> => {
    const of = { mount: 'jwt-nomad', role: 'web', audience: 'vault.io', keyValue: 'secret', reads: [], keys };
    for await (const { what, lacks, write } of identitySetup(vault, token, { ...of, removedReads: [] })) {
      if (!what.startsWith('keys')) continue;
      if (lacks !== '') await write?.();
      return lacks;
    }
    return undefined;
  };
  assert.match((await setUp({ kind: 'fixed', jwks: [publicKey.export({ format: 'jwk' })] })) ?? '', /other/);
  assert.equal(await setUp(url), 'other jwks_url, jwks_ca_pem');
  assert.equal(await setUp(url), '');
  const { url: jwks_url, caPem: jwks_ca_pem } = url;
  assert.deepEqual(written[1], { jwks_url, jwks_ca_pem, default_role: 'web' });
  assert.equal(written.length, 2);
});

test('no path escapes the API, and no error contains a token', async (t) => {
  const { vault, asked } = await answering(t, { status: 403, body: { errors: ['permission denied'] } });
  for (const path of ['../x', 'secret/%2E%2e/x', 'a/./b'])
    await assert.rejects(vault.call({ path, token }), /invalid Vault path/);
  assert.equal(asked.length, 0);
  const error = await vault
    .call({ path: 'secret/x?version=1', token })
    .catch((each: unknown) => String(each));
  assert.match(String(error), /returned 403 for "secret\/x": permission denied/);
  assert.doesNotMatch(String(error), /hvs/);
});

test('repairing a role keeps the fields that Vault 2.0.1 resets when a write omits them', async () => {
  const kept = { bound_claims_type: 'glob', alias_metadata: { team: 'b' } };
  const reset = { role_type: 'oidc', bound_claims_type: 'string', alias_metadata: {} };
  const path = 'auth/jwt-nomad/role/web';
  const stored = new Map<string, object>([
    ['sys/auth', { 'jwt-nomad/': { type: 'jwt', accessor: 'auth_jwt_1' } }],
    ['auth/jwt-nomad/role', { keys: ['web'] }],
    [path, { ...kept, user_claim: '/nomad_job_id', bound_claims: { nomad_job_id: 'api-*' } }],
  ]);
  const vault: VaultCaller = {
    call: async (request) => {
      if (request.body) stored.set(request.path, { ...stored.get(request.path), ...reset, ...request.body });
      return { data: stored.get(request.path) ?? {} } as never;
    },
  };
  const [unsafe] = await unsafeVaultRoles(vault, token);
  assert.match(
    unsafe?.fix ?? '',
    /^vault read -format=json (\S+) \| jq '\.data \+ .*' \| vault write \1 - && /,
  );
  const keys = { kind: 'url', url: 'https://serai.example.com/jwks.json', caPem: '' } as const;
  const setup = { mount: 'jwt-nomad', role: 'web', audience: 'vault.io', keyValue: 'secret', keys };
  for await (const { write } of identitySetup(vault, token, { ...setup, reads: [], removedReads: [] }))
    await write?.();
  assert.partialDeepStrictEqual(stored.get(path), { ...kept, role_type: 'jwt', user_claim: 'serai_job' });
});
