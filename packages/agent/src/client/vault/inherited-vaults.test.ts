// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Secret } from '#base';
import { ClientVaultConfig, sharedVaults } from '#vault';
import { InheritedVaults } from './inherited-vaults.ts';

const cluster = (name: string, address: string, tls = {}) => ({
  name,
  jwtMount: 'jwt',
  role: '',
  server: { address, namespace: '', tls: { serverName: '', skipVerify: false, ...tls } },
  auth: {
    kind: 'token',
    token: new Secret('t'),
    role: '',
    allowUnauthenticated: true,
    taskTokenTtlMs: 0,
  } as const,
});

test("a client without a vault block uses those of its servers' that are safe to share, also after a restart", async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-vaults-'));
  const Vaults = sharedVaults([
    cluster('default', 'https://vault.example.com'),
    cluster('local', 'http://127.0.0.1:8200'),
    cluster('mutual', 'https://a.example.com', { certificate: 'c', key: 'k' }),
    cluster('unverified', 'https://b.example.com', { skipVerify: true }),
    cluster('large', 'https://c.example.com', { ca: 'x'.repeat(8_193) }),
  ]);
  const names = ({ list }: ClientVaultConfig): string[] => list.map(({ name }) => name);
  const first = new ClientVaultConfig([]);
  const restarted = new ClientVaultConfig([]);
  const inherited = new InheritedVaults(directory.path, first);
  await inherited.accept({ Vaults, LeaderRPCAddr: '127.0.0.1:4647' });
  assert.deepEqual(names(first), ['default', 'local', 'mutual']);
  await inherited.accept({ Vaults, LeaderRPCAddr: '203.0.113.9:4647' });
  await new InheritedVaults(directory.path, restarted).load();
  assert.deepEqual(names(restarted), ['default', 'mutual']);
  restarted.configure([cluster('own', 'https://own.example.com')]);
  assert.deepEqual(names(restarted), ['own']);
});
