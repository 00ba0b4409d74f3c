// SPDX-License-Identifier: MPL-2.0
// Tests that every command whose error suggests -policy-override accepts it, and only with the capability.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { make, ParameterizedJobConfig } from '@serai/api';
import { systemClock } from '#base';
import type { Authenticator } from '#http';
import { aclCluster, FakeTerminal, mockBatchJob, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

test('dispatch, scale, revert and start override a soft-mandatory policy', async (t) => {
  const { cluster, root, value, token } = await aclCluster(t);
  const Rules = 'namespace "default" { policy = "write" }';
  await value(root, 'PUT /v1/acl/policy/writer', { Name: 'writer', Rules });
  const writer = (await token('writer')).SecretID;
  const authenticator: Authenticator = {
    authenticate: ({ token: secret, remoteAddress, namespace }, { name: operation }) => {
      const request = { token: secret, right: '', operation, namespace, remoteAddress } as const;
      return { accessorId: cluster.server.authorize(request).id };
    },
  };
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc, authenticator } });
  const run = async (secret: string, line: string): Promise<string> => {
    const ui = new FakeTerminal();
    const code = await dispatch(line.split(' '), {
      ui,
      env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}`, NOMAD_TOKEN: secret },
      cwd: '/',
      clock: systemClock,
      signal: new AbortController().signal,
      readInput: (from) => readFile(from, 'utf8'),
      readBytes: (from) => readFile(from),
      stdinIsPiped: false,
    });
    return code === 0 ? 'ok' : ui.err;
  };
  const ParameterizedJob = make(ParameterizedJobConfig, {});
  await value(root, 'PUT /v1/jobs', { Job: mockBatchJob({ ID: 'convert', ParameterizedJob }) });
  await value(root, 'PUT /v1/jobs', { Job: mockBatchJob({ ID: 'work' }) });
  await value(root, 'PUT /v1/sentinel/policy/never', {
    Name: 'never',
    Scope: 'submit-job',
    EnforcementLevel: 'soft-mandatory',
    Policy: 'main = rule { false }',
  });
  const check = async (command: string, args: string): Promise<void> => {
    assert.match(await run(root, `job ${command} -detach ${args}`), /use -policy-override/);
    const overriding = `job ${command} -detach -policy-override ${args}`;
    assert.match(await run(writer, overriding), /Permission denied/);
    assert.equal(await run(root, overriding), 'ok');
  };
  await check('dispatch', 'convert');
  await check('scale', 'work 3');
  await check('revert', 'work 0');
  assert.equal(await run(root, 'job stop -detach work'), 'ok');
  await check('start', 'work');
});
