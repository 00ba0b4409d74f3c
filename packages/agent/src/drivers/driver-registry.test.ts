// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { AppError, nullLogger } from '#base';
import { Supervisor } from '#supervisor';
import { VirtualClock } from '#testing';
import type { DriverFingerprint, TaskPaths } from './contract.ts';
import { DriverRegistry, type DriverRegistryOptions, reloadedPluginConfig } from './driver-registry.ts';

const cacheDir = mkdtempSync(join(tmpdir(), 'serai-registry-test-'));
after(() => rmSync(cacheDir, { recursive: true, force: true, maxRetries: 10 }));

function registry(
  options: Partial<DriverRegistryOptions> = {},
  helperPath = '/no/such/helper',
): DriverRegistry {
  const clock = new VirtualClock();
  const supervisor = new Supervisor({ cacheDir, helperPath }, { clock, log: nullLogger });
  return new DriverRegistry(
    // Never use the daemon of the machine that runs the tests.
    {
      ...options,
      plugins: {
        docker: { endpoint: 'unix:///nonexistent/docker.sock' },
        podman: { socket_path: '/nonexistent/podman.sock' },
        ...options.plugins,
      },
    },
    { supervisor, clock, log: nullLogger, coreMhz: 1000 },
  );
}

async function ask(
  drivers: DriverRegistry,
  names = drivers.names,
): Promise<ReadonlyMap<string, DriverFingerprint>> {
  const { signal } = new AbortController();
  const found = new Map<string, DriverFingerprint>();
  for (const name of names) found.set(name, await drivers.get(name).fingerprint(signal));
  return found;
}

test('drivers without isolation are registered but disabled until a plugin block enables them', async () => {
  const names = ['mock_driver', 'raw_exec'];
  const off = await ask(registry(), names);
  for (const { health } of off.values()) assert.equal(health, 'undetected');
  const plugins = { raw_exec: { enabled: 'true', no_cgroups: true }, mock_driver: { enabled: true } };
  const on = await ask(registry({ plugins }), names);
  for (const [name, { health, attributes }] of on) {
    assert.equal(health, 'healthy');
    const confines = name === 'raw_exec' &&
      process.getuid?.() === 0 && { 'driver.raw_exec.confines': 'true' };
    const bare = name === 'raw_exec' && { 'driver.raw_exec.no_cgroups': 'true' };
    assert.deepEqual(attributes, { [`driver.${name}`]: '1', ...confines, ...bare });
  }
});

test('a driver is found by name, and an unknown name is reported with the available ones', () => {
  const drivers = registry();
  const here = drivers.names.join(', ');
  assert.equal(drivers.get('raw_exec').name, 'raw_exec');
  for (const [name, message] of [
    ['containerd', `unknown driver "containerd": this client has ${here}`],
    ['rawexec', `unknown driver "rawexec": this client has ${here}; did you mean "raw_exec"?`],
    ['__proto__', `unknown driver "__proto__": this client has ${here}`],
  ] as const)
    assert.throws(
      () => drivers.get(name),
      (error: unknown) => {
        assert.ok(error instanceof AppError);
        assert.equal(error.code, 'not-found');
        assert.equal(error.message, message);
        return true;
      },
    );
});

test('an invalid plugin block is rejected, and one for an unknown driver is not validated', () => {
  assert.throws(
    () => registry({ plugins: { raw_exec: { enable: true } } }),
    /unknown key "enable" in config of plugin raw_exec; did you mean "enabled"\?/,
  );
  assert.throws(
    () => registry({ plugins: { raw_exec: { enabled: 'sure' } } }),
    /"enabled" in config of plugin raw_exec must be true or false/,
  );
  assert.throws(
    () => registry({ plugins: { mock_driver: { fs_isolation: 'vm' } } }),
    /"fs_isolation" in config of plugin mock_driver/,
  );
  registry({ plugins: { another: { volumes: [{ enabled: true }] } } });
});

test('the mock driver reports its configured isolation', () => {
  const plugins = { mock_driver: { enabled: true, fs_isolation: 'chroot' } };
  assert.equal(registry({ plugins }).get('mock_driver').capabilities.fsIsolation, 'chroot');
});

test('a driver that cannot run on this machine is unhealthy with a reason, and does not block the others', async () => {
  const clock = new VirtualClock();
  const options = { cacheDir: '/nonexistent', nativeDir: '/no/such/place' };
  const supervisor = new Supervisor(options, { clock, log: nullLogger });
  const plugins = { raw_exec: { enabled: true }, mock_driver: { enabled: true } };
  const drivers = new DriverRegistry({ plugins }, { supervisor, clock, log: nullLogger, coreMhz: 1000 });
  const found = await ask(drivers);
  assert.equal(found.get('raw_exec')?.health, 'unhealthy');
  assert.match(found.get('raw_exec')?.description ?? '', /\S/);
  assert.deepEqual(found.get('raw_exec')?.attributes, {});
  assert.equal(found.get('mock_driver')?.health, 'healthy');
});

test('reloaded plugin blocks apply together or not at all; Docker keeps its instance', async () => {
  const docker = { endpoint: 'unix:///nonexistent/docker.sock' };
  const drivers = registry({ plugins: { mock_driver: { enabled: true } } });
  const health = async (): Promise<unknown> =>
    (await ask(drivers, ['mock_driver'])).get('mock_driver')?.health;
  const running = drivers.get('docker');
  assert.throws(() => drivers.prepare({ docker, raw_exec: { enabeld: false } }), /enabeld/);
  const commit = drivers.prepare({ docker: { ...docker, allow_privileged: true } });
  assert.equal(await health(), 'healthy');
  commit();
  assert.equal(await health(), 'undetected');
  // A second instance would remove the containers of the first as dangling.
  assert.equal(drivers.get('docker'), running);
});

test('a reload withdraws the networks, log drivers and sysctls that containers may use', () => {
  const running = { allow_networks: ['*'], allow_log_drivers: ['*'], allow_sysctls: ['*'] };
  for (const name of ['docker', 'podman'])
    assert.deepEqual(reloadedPluginConfig<Record<string, unknown>>(name, running, {}), {});
});

test('closing releases the processes of a driver that a reload has replaced, and does not kill them', async () => {
  const calls: string[] = [];
  const record = { pid: 1, startTicks: 1 };
  const running = {
    identity: { record },
    isLost: async () => false,
    isRunning: () => true,
    usage: async () => ({ processes: [], rssBytes: 0, userMs: 0, systemMs: 0 }),
    kill: () => calls.push('kill'),
    release: () => calls.push('release'),
  };
  const supervisor = { attach: async () => running } as unknown as Supervisor;
  const deps = { supervisor, clock: new VirtualClock(), log: nullLogger, coreMhz: 1000 };
  const drivers = new DriverRegistry({ plugins: { raw_exec: { enabled: true } } }, deps);
  const task = { id: 'web', paths: { stateDir: '/nonexistent' } as TaskPaths };
  await drivers.get('raw_exec').recover(task, { version: 1, stateDir: '/nonexistent', ...record });
  drivers.prepare({})();
  await drivers.close();
  assert.deepEqual(calls, ['release']);
});
