// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changedKeys } from '#config';
import { testConfig } from '#testing';
import { pendingChanges, reloadedConfig } from './reloadable.ts';

const docker = (body: string): string => `plugin "docker" {\n config {\n${body}\n}\n}\n`;

const cases: readonly (readonly [before: string, after: string, reload: string[], restart: string[]])[] = [
  ['', 'log_level = "debug"\nlog_json = true', ['log_level'], ['log_json']],
  ['', 'acl { enabled = true }', [], ['acl.enabled', 'catalog.acl.enabled']],
  ['', 'tls { leaf_ttl = "1h" }', [], ['tls.leaf_ttl']],
  ['vault { token = "a" }', 'vault { token = "b" }', ['vault.token'], []],
  ['consul { token = "a" }', 'consul { token = "b" }', ['consul.token'], []],
  [
    'consul { token = "a" }',
    'consul {\n token = "b"\n address = "b:1"\n}',
    [],
    ['consul.address', 'consul.token'],
  ],
  ['client { meta { a = "1" } }', 'client { meta { b = "1" } }', [], ['client.meta.a', 'client.meta.b']],
  [
    'client { options = { "driver.denylist" = "docker" } }',
    'client { options = { "user.denylist" = "x" } }',
    ['client.options.driver.denylist'],
    ['client.options.user.denylist'],
  ],
  ['plugin "raw_exec" { config { enabled = true } }', '', ['plugin.raw_exec.config.enabled'], []],
  ['', 'plugin "devices" { config { cards = false } }', [], ['plugin.devices.config.cards']],
  [
    docker('allow_privileged = true'),
    docker('endpoint = "unix:///other.sock"'),
    ['plugin.docker.config.allow_privileged'],
    ['plugin.docker.config.endpoint'],
  ],
  ['', 'catalog {\n enabled = true\n ports { dns = 53 }\n}', ['catalog.ports.dns'], ['catalog.enabled']],
];

test('each changed key is either applied by a reload or reported as needing a restart', () => {
  for (const [before, after, reload, restart] of cases) {
    const running = testConfig(before);
    const next = testConfig(after);
    assert.deepEqual(pendingChanges(running, next), { reload, restart }, after);
    assert.deepEqual(changedKeys(running, next), [...reload, ...restart].sort(), after);
  }
});

test('a key that needs a restart stays pending across reloads, until the file is changed back', () => {
  const original = testConfig('');
  const edited = testConfig('log_level = "debug"\ndatacenter = "dc2"');
  const running = reloadedConfig(original, edited);
  assert.equal(running.datacenter, 'dc1');
  assert.deepEqual(pendingChanges(running, edited), { reload: [], restart: ['datacenter'] });
  assert.deepEqual(pendingChanges(running, original), { reload: ['log_level'], restart: [] });
});
