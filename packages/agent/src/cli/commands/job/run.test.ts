// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '#base';
import { aclCluster, FakeTerminal } from '#testing';
import { dispatch } from '../../run.ts';

const job = `job "db" {
  group "db" {
    volume "data" {
      type   = "host"
      source = "data"
    }
    volume "certs" {
      type      = "host"
      source    = "certs"
      read_only = true
    }
    task "db" {
      driver = "exec"
      config { command = "/bin/true" }
    }
  }
}`;

test('a denied job names the host_volume rules that the token lacks, and no others', async (t) => {
  const { port, root, value, token } = await aclCluster(t);
  const Rules = 'namespace "default" { policy = "write" }\nhost_volume "certs" { policy = "read" }';
  await value(root, 'PUT /v1/acl/policy/deployer', { Name: 'deployer', Rules });
  const ui = new FakeTerminal();
  const code = await dispatch(['job', 'run', '-detach', '-'], {
    ui,
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: true,
    clock: systemClock,
    env: { NOMAD_ADDR: `http://127.0.0.1:${port}`, NOMAD_TOKEN: (await token('deployer')).SecretID },
    readInput: async () => job,
    readBytes: async () => Buffer.from(job),
  });
  assert.equal(code, 1);
  assert.match(ui.err, /needs a host_volume rule that allows mount-readwrite on host volume "data"/);
  assert.doesNotMatch(ui.err, /"certs"/);
});
