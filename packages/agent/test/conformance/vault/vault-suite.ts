// SPDX-License-Identifier: MPL-2.0
// Tests the Vault behavior that Serai relies on, with the same calls for any implementation. Everything that the suite
// creates has a unique name and is removed afterward.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { AppError, must, type Secret, systemRandom } from '#base';
import {
  createWrappedToken,
  isVaultRejection,
  lookUpSelf,
  lookUpToken,
  renewSelf,
  revokeByAccessor,
  revokeSelf,
  unwrapAuth,
  type VaultCaller,
  vaultCapabilities,
  vaultStatus,
} from '#vault';
import { lookUpVaultMount, secretApiPath } from '../../../src/vault/tasks/secret-path.ts';
import { certificateCase } from './certificate-case.ts';

export interface TestedVault {
  readonly vault: VaultCaller;
  /** A token that may write policies, secrets engines and token roles. */
  readonly token: Secret;
}

/** Registers cleanup, so that whatever is started for the suite is stopped when it ends. */
export interface SuiteScope {
  after(end: () => Promise<void>): void;
}

export function vaultSuite(name: string, start: (scope: SuiteScope) => Promise<TestedVault>): void {
  const own = `serai-${systemRandom.uuid().slice(0, 8)}`;
  const codeOf = async (work: Promise<unknown>): Promise<string> =>
    await work.then(
      () => 'none',
      (error: unknown) => AppError.from(error).code,
    );

  describe(name, () => {
    const ends: (() => Promise<void>)[] = [];
    let opened: TestedVault | undefined;
    const open = (): TestedVault => must(opened, 'vault');
    before(async () => {
      opened = await start({ after: (end) => ends.push(end) });
    });
    after(async () => {
      for (const end of ends) await end();
    });

    test('reports its version and seal status without a token', async () => {
      const { vault } = open();
      const { version, sealed } = await vaultStatus(vault);
      assert.match(version, /^\d+\.\d+\.\d+/);
      assert.equal(sealed, false);
    });

    test('creates tokens from a role that can be unwrapped once, renewed and revoked', async () => {
      const { vault, token } = open();
      const write = async (path: string, body: object): Promise<void> =>
        void (await vault.call({ path, body, token }));
      await write(`sys/policies/acl/${own}`, {
        policy: `path "${own}/*" { capabilities = ["read", "list"] }`,
      });
      await write(`auth/token/roles/${own}`, {
        orphan: true,
        renewable: true,
        period: 600,
        token_period: 600,
      });
      try {
        const body = { policies: [own], meta: { Task: 'web' }, ttl: '1h' };
        const child = { role: own, body, wrapSeconds: 60, namespace: '' };
        const { wrapping, accessor } = await createWrappedToken(vault, token, child);
        const auth = await unwrapAuth(vault, { token: wrapping });
        assert.equal(await codeOf(unwrapAuth(vault, { token: wrapping })), 'invalid');
        assert.deepEqual([auth.accessor, auth.renewable, auth.metadata['Task']], [accessor, true, 'web']);
        assert.ok(auth.leaseSeconds > 0 && auth.policies.includes(own));
        const facts = await lookUpSelf(vault, auth.token);
        assert.deepEqual([facts.role, facts.policies.includes(own)], [own, true]);
        assert.equal((await lookUpToken(vault, { token, of: auth.token })).role, own);
        assert.ok((await renewSelf(vault, { token: auth.token, incrementSeconds: 30 })).leaseSeconds > 500);
        assert.deepEqual([...(await vaultCapabilities(vault, auth.token, `${own}/x`))].sort(), [
          'list',
          'read',
        ]);
        assert.deepEqual(await vaultCapabilities(vault, auth.token, 'sys/policies/acl/x'), ['deny']);
        await revokeByAccessor(vault, token, accessor);
        await revokeByAccessor(vault, token, accessor);
        assert.equal(await codeOf(renewSelf(vault, { token: auth.token })), 'denied');
        const again = await unwrapAuth(vault, {
          token: (await createWrappedToken(vault, token, child)).wrapping,
        });
        await revokeSelf(vault, { token: again.token });
        assert.equal(await codeOf(lookUpSelf(vault, again.token)), 'denied');
      } finally {
        await vault.call({ method: 'DELETE', path: `auth/token/roles/${own}`, token });
        await vault.call({ method: 'DELETE', path: `sys/policies/acl/${own}`, token });
      }
    });

    for (const version of [1, 2] as const) {
      test(`finds secrets in version ${version} of the key-value engine, with and without data/`, async () => {
        const { vault, token } = open();
        const at = `${own}-v${version}`;
        const options = { version: String(version) };
        await vault.call({ path: `sys/mounts/${at}`, body: { type: 'kv', options }, token });
        try {
          const of = { token, namespace: '', signal: new AbortController().signal };
          const mount = await lookUpVaultMount(vault, { ...of, path: `${at}/a/b` });
          assert.deepEqual(mount, { path: `${at}/`, isKeyValue: true, version });
          const path = secretApiPath(`${at}/a/b`, mount, 'data');
          const data = { password: 'x' };
          // A new KV version 2 engine takes a moment to become ready.
          for (;;) {
            const wrote = await codeOf(vault.call({ path, body: version === 2 ? { data } : data, token }));
            if (wrote === 'none') break;
            assert.equal(wrote, 'invalid');
          }
          const found = (await vault.call({ path, token })).data;
          assert.deepEqual(version === 2 ? found['data'] : found, data);
          const list = await vault.call({
            method: 'LIST',
            path: secretApiPath(`${at}/a`, mount, 'metadata'),
            token,
          });
          assert.deepEqual(list.data['keys'], ['b']);
          const missing = vault.call({ path: secretApiPath(`${at}/none`, mount, 'data'), token });
          assert.equal(await codeOf(missing), 'not-found');
        } finally {
          await vault.call({ method: 'DELETE', path: `sys/mounts/${at}`, token });
        }
      });
    }

    test('issues certificates for templates', () => certificateCase(open(), `${own}-pki`));

    test('distinguishes a denial from an outage', async () => {
      const { vault, token } = open();
      const refused = await lookUpToken(vault, { token, of: token })
        .then(() => vault.call({ path: 'auth/token/lookup-self' }))
        .catch((error: unknown) => error);
      assert.ok(isVaultRejection(refused));
    });
  });
}
