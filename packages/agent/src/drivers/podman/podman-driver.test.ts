// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import type { TaskStart } from '../contract.ts';
import { DockerDriver } from '../docker/docker-driver.ts';
import type { DriverDependencies } from '../driver-factory.ts';
import { podmanDriver } from './podman-driver.ts';
import { PodmanService } from './podman-service.ts';
import type { TranslatedConfig } from './podman-task.ts';

test("a user's socket that does not exist yet still gets a network namespace of its own", () => {
  const socket = [
    { socket_path: 'unix:///nonexistent/podman.sock' },
    { name: 'rootless', socket_path: 'unix:///run/user/4242424/podman/podman.sock' },
  ];
  const driver = podmanDriver({ socket }, { clock: systemClock, log: nullLogger } as DriverDependencies);
  assert.equal(driver.namespaceScope?.({ socket: 'rootless' }), 'rootless');
  assert.equal(driver.namespaceScope?.({}), undefined);
});

test('a confined task gets no user-mode network from a rootful Podman', async (t) => {
  const socket = [{ socket_path: 'unix:///nonexistent/podman.sock' }];
  const driver = podmanDriver({ socket }, { clock: systemClock, log: nullLogger } as DriverDependencies);
  const host = { isRootless: false, hasLimits: true };
  const modes: string[] = [];
  t.mock.method(PodmanService.prototype, 'usableHost', async () => host);
  t.mock.method(DockerDriver.prototype, 'start', async ({ config }: TaskStart) => {
    modes.push((config as TranslatedConfig).podman.network_mode);
    return { handle: {} };
  });
  const start = (network_mode: string, isConfined: boolean) => {
    const config = driver.parseConfig({ image: 'a', network_mode });
    const task = {
      id: 'a/t/1',
      config,
      resources: { Memory: { MemoryMB: 64, MemoryMaxMB: 0 } },
    } as TaskStart;
    return driver.start(task, { signal: t.signal, report: () => {}, isConfined });
  };
  for (const mode of ['slirp4netns', 'pasta', 'none']) await start(mode, true);
  await start('pasta', false);
  host.isRootless = true;
  await start('pasta', true);
  assert.deepEqual(modes, ['bridge', 'bridge', 'none', 'pasta', 'pasta']);
});
