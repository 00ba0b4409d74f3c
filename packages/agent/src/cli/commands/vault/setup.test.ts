// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import type { JsonWebKey } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { Keyring_ListPublic } from '@serai/api';
import { systemClock } from '#base';
import { FakeTerminal, TestCluster, testHttp } from '#testing';
import { vaultPublicKeys } from '#vault';
import { parseFlags } from '../../flags.ts';
import { dispatch } from '../../run.ts';
import { command, connectionKeys, setupNames } from './setup.ts';

test("vault setup asks before it changes or deletes an auth method with another cluster's keys", async (t) => {
  const cluster = await TestCluster.start(t);
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  let keys: readonly string[] = ['the key of another cluster'];
  let jwksUrl = '';
  const requests: string[] = [];
  const vault = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    const isConfig = method === 'GET' && url === '/v1/auth/jwt-nomad/config';
    const body = isConfig
      ? { data: { jwt_validation_pubkeys: keys, jwks_url: jwksUrl } }
      : { errors: ['permission denied'] };
    response.writeHead(isConfig ? 200 : 403).end(JSON.stringify(body));
  });
  await once(vault.listen(0, '127.0.0.1'), 'listening');
  t.after(() => vault.close().closeAllConnections());
  const env = {
    NOMAD_ADDR: `http://127.0.0.1:${http.port}`,
    VAULT_ADDR: `http://127.0.0.1:${(vault.address() as AddressInfo).port}`,
    VAULT_TOKEN: 'token',
  };
  let isTyped = true;
  const setUp = async (...flags: readonly string[]): Promise<string> => {
    const ui = new FakeTerminal();
    const code = await dispatch(['vault', 'setup', ...flags], {
      ui,
      env,
      cwd: '/',
      signal: t.signal,
      stdinIsPiped: false,
      clock: systemClock,
      ...(isTyped && { ask: async () => 'n' }),
      readInput: () => assert.fail('reads no file'),
      readBytes: () => assert.fail('reads no file'),
    });
    return `${code} ${ui.err}`;
  };
  for (const flags of [[], ['-destroy', '-y']])
    assert.match(await setUp(...flags), /^1 .*has none of this cluster's keys.*Canceled/s);
  assert.deepEqual([...new Set(requests)], ['GET /v1/auth/jwt-nomad/config']);

  const { PublicKeys } = await cluster.call(Keyring_ListPublic, {});
  keys = vaultPublicKeys((PublicKeys ?? []) as JsonWebKey[]);
  assert.doesNotMatch(await setUp('-destroy', '-y'), /has none of|Canceled/);

  keys = [];
  jwksUrl = 'https://other.example/jwks';
  requests.length = 0;
  for (const flags of [['-jwks-url=https://own.example/jwks'], ['-fixed-keys'], ['-destroy', '-y']])
    assert.match(await setUp(...flags), /^1 .*fetches its keys from https:\/\/other\.example.*Canceled/s);
  assert.deepEqual([...new Set(requests)], ['GET /v1/auth/jwt-nomad/config']);
  for (const flags of [[], [`-jwks-url=${jwksUrl}`]])
    assert.doesNotMatch(await setUp(...flags), /fetches its keys|Canceled/);

  assert.match(await setUp('-auth-path=unreadable'), /Could not determine.*Canceled/s);

  isTyped = false;
  requests.length = 0;
  assert.match(await setUp('-auth-path=unreadable'), /^1 Could not determine.*pass -yes/s);
  assert.equal(requests.length, 1);
});

test('a repeated vault setup keeps the role and the KV path that it omits', async () => {
  const stored: Record<string, Record<string, string>> = {
    'auth/jwt-nomad/config': { default_role: 'east' },
    'sys/policies/acl/east': { policy: 'path "kv/east/data/{{identity.entity.name}}" {}' },
  };
  const names = (...args: string[]) =>
    setupNames(parseFlags(command.flags, args).flags, async (path) => ({ data: stored[path] ?? {} }));
  assert.deepEqual(await names(), { mount: 'jwt-nomad', role: 'east', keyValue: 'kv/east' });
  assert.deepEqual(await names('-role=a', '-kv-path=b'), { mount: 'jwt-nomad', role: 'a', keyValue: 'b' });
  assert.deepEqual(await names('-auth-path=new'), {
    mount: 'new',
    role: 'nomad-workloads',
    keyValue: 'secret',
  });
});

test('the printed block names the certificate settings if the command has used a certificate', () => {
  assert.match(connectionKeys({ VAULT_CLIENT_CERT: 'me.pem' }), /cert_file.*key_file/s);
  assert.equal(connectionKeys({}), '');
});
