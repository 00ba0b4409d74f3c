// SPDX-License-Identifier: MPL-2.0
// Migrates a plaintext cluster of one server and three clients to TLS while tasks are running. No task restarts.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Role } from '#pki';
import { TestCa } from '../../../src/testing/test-ca.ts';
import { processIdentity } from '../stage/processes.ts';
import { Cluster } from './stage/cluster.ts';
import type { Host } from './stage/host.ts';
import { jobText } from './stage/job-text.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { Truth, taskProcesses } from './stage/truth.ts';

const skip = skipWithoutMachines();

async function files(cluster: Cluster, name: string, role: Role): Promise<Record<string, string>> {
  const { certificatePem, keyPem } = await ca.issue({ role });
  const path = (file: string): string => join(cluster.directory, file);
  writeFileSync(path('ca.pem'), ca.issuer.certificatePem);
  writeFileSync(path(`${name}.pem`), certificatePem);
  writeFileSync(path(`${name}-key.pem`), keyPem, { mode: 0o600 });
  return { ca: path('ca.pem'), cert: path(`${name}.pem`), key: path(`${name}-key.pem`) };
}

const ca = await TestCa.create();

async function tlsBlock(cluster: Cluster, host: Host): Promise<void> {
  const own = await files(cluster, host.name, host === cluster.server ? 'server' : 'client');
  host.configure(`tls {
  http      = true
  rpc       = true
  ca_file   = "${own['ca']}"
  cert_file = "${own['cert']}"
  key_file  = "${own['key']}"
  verify_server_hostname = true
  verify_https_client    = true
}`);
}

test('a live cluster is migrated to TLS and its tasks keep running', { skip }, async (t) => {
  const cluster = await Cluster.start(3, 1, { heartbeatGrace: '60s' });
  t.after(() => cluster.close());
  const cli = await files(cluster, 'cli', 'cli');
  const env = {
    NOMAD_CACERT: cli['ca'] ?? '',
    NOMAD_CLIENT_CERT: cli['cert'] ?? '',
    NOMAD_CLIENT_KEY: cli['key'] ?? '',
  };
  await cluster.run('work', jobText('work', { count: 6 }));
  await cluster.run('all', jobText('all', { type: 'system' }));
  await new Truth(cluster).settled({ work: 6, all: 3 });
  const tasks = (): string[] =>
    taskProcesses(cluster.directory)
      .map(({ pid }) => processIdentity(pid))
      .sort();
  const before = tasks();
  assert.equal(before.length, 9);

  await t.test('nothing is changed while any agent lacks a valid TLS configuration', async () => {
    for (const host of cluster.hosts.slice(0, 3)) await tlsBlock(cluster, host);
    const early = await cluster.server.serai('tls migrate', { env });
    assert.equal(early.code, 1);
    assert.match(early.stdout, /BAD client c3 .*: its configuration has no tls block with rpc = true/);
    assert.match(early.stdout, /1 of 4 agents are not ready. Nothing was changed/);
    await cluster.untilReady();
  });

  const last = cluster.client(3);
  await tlsBlock(cluster, last);

  await t.test('a dry run reports the planned changes', async () => {
    const plan = await cluster.server.ok('tls migrate -dry-run', { env });
    assert.match(plan, /switch c\d, c\d, c\d one after the other/);
    await cluster.untilReady();
  });

  await t.test('the migration stops at an unreachable agent and resumes later', async () => {
    await last.killAgent();
    const stopped = await cluster.server.serai('tls migrate -wait=2s', { env });
    assert.notEqual(stopped.code, 0);
    await last.start();
    await cluster.untilReady();
  });

  await t.test('the migration switches to TLS step by step', async () => {
    const said = await cluster.server.ok('tls migrate', { env });
    t.diagnostic(said);
    assert.match(said, /6\/6 Servers require TLS/);
    assert.match(said, /TLS is required by 1 servers and used by 3 clients/);
  });

  await t.test('a second run has nothing to do', async () => {
    const secure = { ...env, NOMAD_ADDR: `https://${cluster.server.address}:4646` };
    const said = await cluster.server.ok('tls migrate', { env: secure });
    assert.equal([...said.matchAll(/ok {2}client c\d .*already/g)].length, 3);
    const nodes = await cluster.server.ok('node status -tls-server-name=server.global.nomad', {
      env: secure,
    });
    assert.equal([...nodes.matchAll(/ready$/gm)].length, 3);
  });

  await t.test('plaintext connections get no response', async () => {
    const plain = await cluster.server.serai('node status');
    assert.equal(plain.code, 1);
    assert.match(plain.stderr, /https:\/\//);
  });

  assert.deepEqual(tasks(), before, 'the same processes as before');
});
