// SPDX-License-Identifier: MPL-2.0
// Tests against a small server that implements the documented API of a transit engine.

import assert from 'node:assert/strict';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { nullLogger, Secret, systemClock, systemRandom } from '#base';
import { openBytes, sealBytes } from '../encryption.ts';
import { staticSealingKeys } from './sealing-key.ts';
import { type TransitOptions, transitWrapping } from './transit-key.ts';

interface FakeVault {
  readonly address: string;
  readonly asked: string[];
  /** Status codes of the next responses. After these, requests succeed. */
  readonly failures: number[];
}

async function fakeVault(t: TestContext): Promise<FakeVault> {
  const by = { key: systemRandom.bytes(32), purpose: 'transit' };
  const asked: string[] = [];
  const failures: number[] = [];
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    let text = '';
    for await (const piece of request) text += String(piece);
    asked.push(`${request.method} ${request.url}`);
    const body = JSON.parse(text) as Readonly<Record<string, string>>;
    const send = (status: number, value: object): void => {
      response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(value));
    };
    const failure = failures.shift();
    if (failure !== undefined) return send(failure, { errors: ['Vault is sealed'] });
    if (request.headers['x-vault-token'] !== 't0ken') return send(403, { errors: ['permission denied'] });
    if (request.url === '/v1/auth/token/renew-self') return send(200, { auth: { renewable: true } });
    if (request.url === '/v1/transit/encrypt/serai') {
      const sealed = sealBytes(Buffer.from(body['plaintext'] ?? '', 'base64'), by, systemRandom);
      return send(200, { data: { ciphertext: `vault:v1:${sealed}` } });
    }
    const plain = openBytes((body['ciphertext'] ?? '').replace('vault:v1:', ''), by);
    if (request.url !== '/v1/transit/decrypt/serai' || !plain)
      return send(400, { errors: ['invalid ciphertext'] });
    send(200, { data: { plaintext: plain.toString('base64') } });
  };
  const server = createServer((request, response) => void answer(request, response));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  return { address: `http://127.0.0.1:${port}`, asked, failures };
}

const options = (address: string, token = 't0ken'): TransitOptions => ({
  address,
  token: new Secret(token),
  namespace: '',
  mountPath: 'transit/',
  keyName: 'serai',
  disableRenewal: false,
  tls: { serverName: '', skipVerify: false },
});
const older = staticSealingKeys(new Secret(Buffer.alloc(32, 1).toString('base64')), systemRandom);
const dependencies = { clock: systemClock, random: systemRandom, log: nullLogger };

test('Vault wraps and unwraps root keys, each bound to its purpose', async (t) => {
  const vault = await fakeVault(t);
  const source = transitWrapping(options(vault.address), older, dependencies);
  const { active, all, exportKeys } = await source.open({ mayMake: false });
  const wrapped = await active.wrap(Buffer.from('key'), 'root key 1');
  assert.match(wrapped, /^vault:v1:/);
  assert.equal(Buffer.from(await active.unwrap(wrapped, 'root key 1')).toString(), 'key');
  await assert.rejects(active.unwrap(wrapped, 'root key 2'), /is not the root key 2/);
  await assert.rejects(active.unwrap('vault:v1:x', 'root key 1'), /returned 400 .*invalid ciphertext/);
  assert.equal(all.length, 2, 'what the older sealing key has wrapped still opens');
  assert.equal(exportKeys(), undefined, 'a joining server asks the vault');
  await source.keepAlive?.();
  assert.equal(vault.asked.at(-1), 'POST /v1/auth/token/renew-self');
});

test('a request is retried if Vault is briefly sealed, but not if it is denied', async (t) => {
  const vault = await fakeVault(t);
  const { active } = await transitWrapping(options(vault.address), older, dependencies).open({
    mayMake: false,
  });
  vault.failures.push(503);
  assert.ok(await active.wrap(Buffer.from('key'), 'x'));
  assert.equal(vault.asked.length, 2);
  const stranger = await transitWrapping(options(vault.address, 'nope'), older, dependencies).open({
    mayMake: false,
  });
  await assert.rejects(stranger.active.wrap(Buffer.from('key'), 'x'), (error: Error) => {
    assert.match(error.message, /returned 403 .*permission denied/);
    assert.doesNotMatch(error.message, /nope/);
    return true;
  });
  assert.equal(vault.asked.length, 3);
});
