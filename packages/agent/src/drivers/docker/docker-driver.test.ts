// SPDX-License-Identifier: MPL-2.0
// Tests closing the driver, with a fake daemon that runs one container.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LogConfig, make } from '@serai/api';
import { nullLogger } from '#base';
import { until, VirtualClock } from '#testing';
import type { TaskPaths } from '../contract.ts';
import type { DriverDependencies } from '../driver-factory.ts';
import { parsePluginConfig } from './config/plugin-config.ts';
import { stateDirLabel, taskIdLabel } from './container/labels.ts';
import { DockerDriver } from './docker-driver.ts';
import { dockerHandleOf } from './docker-handle.ts';

async function fakeDaemon(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'serai-docker-'));
  const clock = new VirtualClock();
  const changes: string[] = [];
  const frames: Buffer[] = [];
  const streams = new Map<ServerResponse, string>();
  const container = {
    State: { Running: true },
    Config: { Labels: { [taskIdLabel]: 'web', [stateDirLabel]: directory } },
  };
  const server = createServer(({ method, url = '' }, response) => {
    const route = /(\w+)(\?|$)/.exec(url)?.[1] ?? '';
    if (method !== 'GET') changes.push(route);
    if (route !== 'events' && route !== 'logs') {
      response.end(JSON.stringify(url.includes('/containers/json') ? [] : container));
      return;
    }
    streams.set(response, route);
    response.on('close', () => streams.delete(response)).flushHeaders();
    if (route === 'logs') for (const frame of frames) response.write(frame);
  });
  const endpoint = join(directory, 'docker.sock');
  await once(server.listen(endpoint), 'listening');
  t.after(() => {
    server.close().closeAllConnections();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  const print = (text: string): void => {
    const line = Buffer.from(`2025-01-02T03:04:05.000000001Z ${text}\n`);
    const frame = Buffer.concat([Buffer.from([1, 0, 0, 0, 0, 0, 0, line.length]), line]);
    frames.push(frame);
    for (const [response, route] of streams) if (route === 'logs') response.write(frame);
  };
  const recover = async (): Promise<DockerDriver> => {
    const deps = { clock, log: nullLogger } as unknown as DriverDependencies;
    const driver = new DockerDriver(parsePluginConfig({ endpoint }), deps);
    const handle = dockerHandleOf(
      { containerId: 'c', tty: false, image: { id: 'i', name: 'i', isReplaceable: false } },
      { taskName: 'web', logs: make(LogConfig, { MaxFiles: 1, MaxFileSizeMB: 1 }) },
    );
    const paths = { logDir: directory, stateDir: directory } as TaskPaths;
    assert.equal(await driver.recover({ id: 'web', paths }, handle), true);
    return driver;
  };
  const output = (): string => readFileSync(join(directory, 'web.stdout.0'), 'utf8');
  return { clock, changes, streams, print, recover, output };
}

test('a closed driver ends its streams, and only the next one copies further output', async (t) => {
  const { changes, streams, print, recover, output } = await fakeDaemon(t);
  const first = await recover();
  print('one');
  await until(() => streams.size === 2 && output() === 'one\n');
  await first.close();
  await until(() => streams.size === 0);
  const second = await recover();
  print('two');
  await until(() => output().includes('two'));
  await second.close();
  assert.equal(output(), 'one\ntwo\n');
  assert.deepEqual(changes, []);
});

test('a closed driver does not kill or remove a container, even for a stop that has begun', async (t) => {
  const { clock, changes, recover } = await fakeDaemon(t);
  const driver = await recover();
  await driver.sweep(() => true);
  driver.stop('web', { signal: 'SIGTERM', timeoutMs: 5_000 }).catch(() => {});
  await until(() => changes.length === 1);
  await driver.close();
  await clock.advance(3_600_000);
  await assert.rejects(driver.namespaces.destroy('alloc', null), /the agent is shutting down/);
  assert.deepEqual(changes, ['kill']);
});
