// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { testConfig } from '#testing';
import { agentOptions } from '../from-config.ts';
import { changedSandboxSettings } from './sandbox-settings.ts';

const from = { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 };

function changed(text: string): string[] {
  return changedSandboxSettings(agentOptions(testConfig(text), from));
}
const plugin = (name: string, setting: string): string => `plugin "${name}" { config { ${setting} } }\n`;

test('default values are not reported, even when written out', () => {
  assert.deepEqual(changed(''), []);
  assert.deepEqual(changed(plugin('docker', 'allow_host_network = "false"')), []);
  // Without a setting, the limit of isolated tasks is `defaultPidsLimit`.
  assert.deepEqual(changed(plugin('exec', 'pids_limit = 4096')), []);
});

test('each changed setting is reported with its value', () => {
  for (const [name, setting] of [
    ['docker', 'allow_host_network = true'],
    ['docker', 'allow_networks = ["*"]'],
    ['docker', 'allow_log_drivers = ["*"]'],
    ['docker', 'allow_runtimes = ["other"]'],
    ['docker', 'allow_sysctls = ["*"]'],
    ['docker', 'allow_memory_hard_limit = true'],
    ['docker', 'pids_limit = -1'],
    ['exec', 'pids_limit = 0'],
    ['java', 'pids_limit = 0'],
    ['qemu', 'image_paths = ["/var/lib"]'],
  ] as const)
    assert.deepEqual(changed(plugin(name, setting)), [`${name} ${setting}`]);
  const client = `client {
  options = { "disk_pressure.evict" = "false" }
  artifact { filesystem_isolation_extra_paths = ["d:r:/var/lib"] }
  chroot_env {
    "/opt" = "/opt"
    "/usr" = "/usr"
  }
}`;
  assert.deepEqual(changed(client), [
    'client disk_pressure.evict = false',
    'artifact filesystem_isolation_extra_paths = ["/var/lib"]',
    'client chroot_env = ["/opt"]',
  ]);
});

test('artifact settings are reported if they share the environment or turn off a check', () => {
  const artifact = (setting: string): string => `client {\nartifact { ${setting} }\n}`;
  for (const setting of [
    'disable_artifact_inspection = true',
    'http_max_size = 0',
    'decompression_size_limit = 0',
    'decompression_file_count_limit = 0',
  ])
    assert.deepEqual(changed(artifact(setting)), [`artifact ${setting}`]);
  assert.deepEqual(changed(artifact('http_max_size = "1GB"')), []);
  const options = agentOptions(testConfig(''), from);
  assert.deepEqual(
    changedSandboxSettings({ ...options, artifacts: { ...options.artifacts, env: { KEY: 'hush' } } }),
    ['artifact set_environment_variables = ["KEY"]'],
  );
});
