// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import type { DriverDependencies } from '../driver-factory.ts';
import { podmanDriver } from './podman-driver.ts';

test("a user's socket that does not exist yet still gets a network namespace of its own", () => {
  const socket = [
    { socket_path: 'unix:///nonexistent/podman.sock' },
    { name: 'rootless', socket_path: 'unix:///run/user/4242424/podman/podman.sock' },
  ];
  const driver = podmanDriver({ socket }, { clock: systemClock, log: nullLogger } as DriverDependencies);
  assert.equal(driver.namespaceScope?.({ socket: 'rootless' }), 'rootless');
  assert.equal(driver.namespaceScope?.({}), undefined);
});
