// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePodmanTaskConfig } from '#model';
import { podmanContainerSpec } from '../../../src/drivers/podman/container-spec.ts';
import { parsePodmanPlugin, podmanAsDockerPlugin } from '../../../src/drivers/podman/plugin-config.ts';
import { translatePodmanTask } from '../../../src/drivers/podman/podman-task.ts';
import { containerTask } from './docker.table.ts';

function logConfiguration(config: Readonly<Record<string, unknown>>): unknown {
  const plugin = parsePodmanPlugin({ logging: { driver: 'journald', options: { tag: 'node' } } });
  const task = translatePodmanTask(
    { ...containerTask, config: parsePodmanTaskConfig({ image: 'app:1', ...config }) },
    { plugin, sockets: ['default'] },
  );
  const host = { coreMhz: 2000, netns: undefined, isRootless: false, dnsServers: [], binds: [] };
  const image = { image: 'id', imageName: 'app:1' };
  const spec = podmanContainerSpec({ task, plugin: podmanAsDockerPlugin(plugin), ...image, ...host });
  return spec['log_configuration'];
}

// Also covers the size limit of a log file, `maxPodmanLogBytes`.
test("the node's log driver applies only to tasks that set none", () => {
  assert.deepEqual(logConfiguration({}), { driver: 'journald', options: { tag: 'node' } });
  assert.deepEqual(logConfiguration({ logging: { driver: 'nomad' } }), {
    driver: 'k8s-file',
    size: 40 << 20,
  });
});
