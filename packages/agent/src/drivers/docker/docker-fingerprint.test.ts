// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeSupports } from '@serai/api';
import { parsePluginConfig } from './config/plugin-config.ts';
import { DockerFingerprint, dockerConditions } from './docker-fingerprint.ts';

test('a daemon without a limit or without seccomp gives the node a condition', () => {
  const whole = { MemoryLimit: true, CPUShares: true, PidsLimit: true };
  const ids = (info: Parameters<typeof dockerConditions>[0]): string[] =>
    dockerConditions(info).map(({ id }) => id);
  assert.deepEqual(ids({ ...whole, SecurityOptions: ['name=apparmor', 'name=seccomp,profile=builtin'] }), []);
  assert.deepEqual(ids({ ...whole, MemoryLimit: false }), ['cgroups']);
  for (const SecurityOptions of [null, ['name=seccomp,profile=unconfined']])
    assert.deepEqual(ids({ ...whole, SecurityOptions }), ['docker-seccomp']);
});

test('a node keeps containers if its driver can, and its engine is not Podman', async (t) => {
  const keeps = async (canKeep: boolean, isPodman: boolean): Promise<boolean> => {
    const engine = { forget: () => {}, info: async () => ({ isPodman }), read: async () => ({}) };
    const { attributes } = await new DockerFingerprint(parsePluginConfig({}), engine as never, canKeep).read(
      t.signal,
    );
    return nodeSupports({ Attributes: attributes }, 'keptContainers');
  };
  assert.deepEqual(
    [await keeps(true, false), await keeps(true, true), await keeps(false, false)],
    [true, false, false],
  );
});

test("Docker's snap is unhealthy, with its remedy", async (t) => {
  const system = { DockerRootDir: '/var/snap/docker/common/var-lib-docker' };
  const engine = { forget: () => {}, info: async () => ({}), read: async () => system };
  const found = await new DockerFingerprint(parsePluginConfig({}), engine as never, true).read(t.signal);
  assert.match(`${found.health}: ${found.description}`, /^unhealthy: .*snap remove docker/);
});

test('a node shows that Docker creates its network namespaces', async (t) => {
  const creates = async (SecurityOptions: string[], mayAdopt: boolean): Promise<boolean> => {
    const engine = { forget: () => {}, info: async () => ({}), read: async () => ({ SecurityOptions }) };
    const fingerprint = new DockerFingerprint(parsePluginConfig({}), engine as never, true);
    const { attributes } = await fingerprint.read(t.signal, { mayAdopt });
    return nodeSupports({ Attributes: attributes }, 'dockerNamespaces');
  };
  assert.deepEqual(
    [await creates([], true), await creates(['name=userns'], true), await creates([], false)],
    [false, true, true],
  );
});
