// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '#base';
import { aclCluster, FakeTerminal, mockJob } from '#testing';
import { dispatch } from '../run.ts';

test('status finds a job for a token that may not read nodes', async (t) => {
  const { port, root, value, token } = await aclCluster(t);
  await value(root, 'PUT /v1/acl/policy/reader', {
    Name: 'reader',
    Rules: 'namespace "default" { policy = "read" }',
  });
  // This ID could also be the prefix of a node's ID.
  await value(root, 'PUT /v1/jobs', { Job: mockJob({ ID: 'db' }) });
  const { SecretID } = await token('reader');
  const status = async (id: string): Promise<string> => {
    const ui = new FakeTerminal();
    const code = await dispatch(['status', '-short', id], {
      ui,
      clock: systemClock,
      cwd: '/',
      signal: t.signal,
      stdinIsPiped: false,
      env: { NOMAD_ADDR: `http://127.0.0.1:${port}`, NOMAD_TOKEN: SecretID },
      readInput: () => assert.fail('reads no file'),
      readBytes: () => assert.fail('reads no file'),
    });
    return `${code} ${ui.out}${ui.err}`;
  };
  assert.match(await status('db'), /^0 ID += db/);
  assert.match(await status('abcdef123456'), /^1 .*403/);
  assert.match(await status('web'), /^1 .*No matches/);
});
