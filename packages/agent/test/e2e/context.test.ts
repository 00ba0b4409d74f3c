// SPDX-License-Identifier: MPL-2.0
// When a server's configuration file enables TLS, one command on its machine gives the operator access.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

test('context create gives one user CLI access to a server with tls.auto', async (t) => {
  const stage = new Stage(t);
  const hcl =
    'server {\n  enabled = true\n  bootstrap_expect = 1\n}\nacl {\n  enabled = true\n}\ntls {\n  auto = true\n}';
  const { address } = await stage.agent({ name: 'server', flags: [], hcl });
  const as = (user: string, line: string, env: Record<string, string> = {}) =>
    runProgram(line.split(' '), {
      cwd: stage.directory,
      env: { HOME: join(stage.directory, user), ...env },
    });

  const created = await eventually('the server leads', waitTimeoutMs, async () => {
    const result = await as('operator', 'context create -config=server.hcl');
    return result.code === 0 ? result : undefined;
  });
  assert.match(created.stdout, /^Commands now go to https:.*operator\/\.config\/serai\/context\.json$/m);

  const token = await as('operator', 'join-token create');
  assert.match(token.stdout, /^serai-1-client-/, token.stderr);
  assert.match((await as('operator', 'acl token self')).stdout, /Type += management/);
  const other = await as('somebody', 'join-token create', { NOMAD_ADDR: `https://${address}:4646` });
  assert.match(other.stderr, /serai context create/, 'nobody else has come in');
  assert.equal(other.code, 1);
  assert.match((await as('operator', 'acl bootstrap -token=')).stderr, /only a server's own machine/);
  assert.match((await as('operator', 'acl bootstrap')).stdout, /Bootstrap Token/);
});
