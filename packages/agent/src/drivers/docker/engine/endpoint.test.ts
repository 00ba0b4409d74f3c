// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localEndpoint } from './endpoint.ts';

test('DOCKER_HOST is used only when it names a local socket', () => {
  assert.equal(localEndpoint('unix:///run/user/1000/docker.sock'), 'unix:///run/user/1000/docker.sock');
  for (const other of [undefined, '', 'tcp://build.example:2375', 'ssh://build.example'])
    assert.equal(localEndpoint(other), 'unix:///var/run/docker.sock');
});
