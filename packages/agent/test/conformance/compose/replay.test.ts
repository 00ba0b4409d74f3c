// SPDX-License-Identifier: MPL-2.0
// Compares the converted project with the containers that Docker Compose has made of it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseDuration } from '@serai/api';
import { composeJobOf } from '#compose';
import { parseDockerTaskConfig, tasksOf } from '#model';
import { emptyTaskSetup } from '../../../src/drivers/contract.ts';
import { parsePluginConfig } from '../../../src/drivers/docker/config/plugin-config.ts';
import { containerCreateRequest } from '../../../src/drivers/docker/container/create-request.ts';
import { convertedProject, recordingFile, settingsOf } from './compared-project.ts';

const recorded = JSON.parse(readFileSync(recordingFile, 'utf8'));
const taskOf = (name: string, file = 'compose.yaml') =>
  tasksOf(composeJobOf(convertedProject(file), '.').job).find(({ Name }) => Name === name) ??
  assert.fail(name);

for (const name of ['process', 'host', 'server', 'hooked'])
  test(`the container of ${name} has the settings that Docker Compose gives it`, () => {
    const { Config, User, Resources, KillSignal, KillTimeout } = taskOf(name);
    const task = {
      ...emptyTaskSetup,
      owner: { jobId: '', groupName: '' },
      id: '',
      allocId: '',
      jobName: '',
      taskName: name,
      paths: {},
      ports: [],
      userName: User,
      resources: { Cpu: {}, Memory: Resources },
      stop: { signal: KillSignal, timeoutMs: KillTimeout / 1e6 },
    };
    const request = containerCreateRequest({
      task: task as never,
      config: parseDockerTaskConfig({ ...Config, ports: [], extra_hosts: [], labels: {} }),
      plugin: parsePluginConfig({}),
      image: '',
      mounts: { binds: [], others: [], unshared: [] },
      isPodman: false,
      coreMhz: 0,
    });
    assert.deepEqual(
      settingsOf(name, { ...request, ...(request['HostConfig'] as object) }),
      recorded.containers[name].settings,
    );
  });

test('the node gets the restart limits and the health check that Docker Compose gives the daemon', () => {
  for (const name of ['process', 'server'])
    assert.equal(taskOf(name).RestartPolicy?.Attempts, recorded.daemon[name].retries);
  const { Test, ...timing } = recorded.daemon.server.check;
  const { Healthcheck, Services } = taskOf('server');
  const check = Services?.[0]?.Checks?.[0];
  assert.deepEqual(['CMD', check?.Command, ...(check?.Args ?? [])], Test);
  assert.partialDeepStrictEqual(Healthcheck, timing);
});

test('the keys that are not started have the values that Docker Compose reads', () => {
  assert.equal(taskOf('app', 'unstarted.yaml').Config?.['privileged'], recorded.privileged);
  assert.equal(
    taskOf('app', 'unstarted.yaml').Healthcheck?.StartInterval,
    parseDuration(recorded.startInterval),
  );
});
