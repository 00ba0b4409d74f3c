// SPDX-License-Identifier: MPL-2.0
// The main path from end to end, which needs neither root nor system packages: create a cluster, and deploy a service
// with a secret as a team that has one namespace.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Newcomer } from './stage/newcomer.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const job = `job "web" {
  group "web" {
    update { min_healthy_time = "1s" }
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "echo serving $GREETING; exec sleep 86399"]
      }
      template {
        destination = "secrets/env"
        env         = true
        data        = "GREETING={{ with nomadVar \\"nomad/jobs/web\\" }}{{ .greeting }}{{ end }}"
      }
    }
  }
}`;

test("a deployer runs a service with its namespace's secret, which outlives the agent", async (t) => {
  const user = new Newcomer(t);
  writeFileSync(join(user.directory, 'web.hcl'), job);
  writeFileSync(
    join(user.directory, 'policy.hcl'),
    'namespace "shop" {\n policy = "write"\n capabilities = ["alloc-node-exec"]\n}',
  );
  await user.ok(['up', ...user.placeWithoutCatalog]);
  for (const namespace of ['shop', 'blog']) {
    await user.ok(`namespace apply ${namespace}`);
    await user.ok(`var put -namespace=${namespace} nomad/jobs/web greeting=hello-${namespace}`);
  }
  await user.ok('acl policy apply shop policy.hcl');
  const NOMAD_TOKEN = (await user.ok('acl token create -policy=shop -t {{.SecretID}}')).stdout.trim();
  const deployer = (line: string, NOMAD_NAMESPACE = 'shop') =>
    user.serai(line.split(' '), { NOMAD_TOKEN, NOMAD_NAMESPACE });

  const denied = await deployer('job run web.hcl', 'blog');
  assert.equal(denied.code, 1);
  assert.match(denied.stderr, /Permission denied/);
  const deployed = await deployer('job run web.hcl');
  assert.equal(deployed.code, 0, deployed.stdout + deployed.stderr);

  await user.ok('down');
  await user.ok('up');
  const logs = await eventually(
    'the logs are readable',
    waitTimeoutMs,
    async () => (await deployer('alloc logs -job web')).stdout || undefined,
  );
  assert.equal(logs, 'serving hello-shop\n');
  const inTask = await deployer('alloc exec -i=false -job web printenv GREETING');
  assert.equal(inTask.stdout, 'hello-shop\n', inTask.stderr);
  const records = join(user.data, 'client/allocs');
  for (const name of readdirSync(records).filter((each) => each.endsWith('.json')))
    assert.doesNotMatch(readFileSync(join(records, name), 'utf8'), /hello-shop/, 'the secret is on disk');
  assert.equal((await deployer('job stop web')).code, 0);
});
