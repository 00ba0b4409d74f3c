// SPDX-License-Identifier: MPL-2.0
// Tests the CLI workflow from a denied request to the policy that the token needs, against a server with ACLs and an
// audit log.

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ACLTokenResponse } from '@serai/api';
import { AuditLog, FileSink } from '#audit';
import { nullLogger, nullMetrics, seededRandom, systemClock } from '#base';
import type { Authenticator } from '#http';
import { aclCluster, FakeTerminal, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

interface Stage {
  readonly root: string;
  readonly reader: ACLTokenResponse;
  run(line: string): Promise<{ readonly code: number; readonly out: string; readonly err: string }>;
  /** Flushes the audit log. */
  closeLog(): Promise<string>;
}

async function stage(t: TestContext): Promise<Stage> {
  const { cluster, root, value, token } = await aclCluster(t);
  const Rules = 'namespace "default" {\n  policy = "read"\n}\n';
  await value(root, 'PUT /v1/acl/policy/reader', { Name: 'reader', Rules });
  const directory = await mkdtemp(join(tmpdir(), 'serai-acl-'));
  const path = join(directory, 'audit.log');
  const file = { path, mode: 0o600, rotateBytes: 0, rotateMs: 0, maxFiles: 0 };
  const auditor = new AuditLog(
    {
      directory,
      agent: 'test',
      sinks: [{ sink: new FileSink(file, systemClock), enforced: true, path }],
      filters: [],
    },
    { clock: systemClock, random: seededRandom(1), log: nullLogger, metrics: nullMetrics },
  );
  await auditor.start();
  t.after(() => auditor.stop());
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const authenticator: Authenticator = {
    authenticate: ({ token: secret, remoteAddress, namespace }, { name: operation }) => {
      const request = { token: secret, right: '', operation, namespace, remoteAddress } as const;
      return { accessorId: cluster.server.authorize(request).id };
    },
  };
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc, auditor, authenticator } });
  const run: Stage['run'] = async (line) => {
    const ui = new FakeTerminal();
    const code = await dispatch(line.split(' '), {
      ui,
      env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}`, HOME: directory },
      cwd: directory,
      clock: systemClock,
      signal: new AbortController().signal,
      readInput: (from) => readFile(from, 'utf8'),
      readBytes: (from) => readFile(from),
      stdinIsPiped: false,
    });
    return { code, out: ui.out, err: ui.err };
  };
  return {
    root,
    reader: await token('reader'),
    run,
    closeLog: async () => {
      await auditor.stop();
      return path;
    },
  };
}

test('a denial points to its explanation, which points to the policy', async (t) => {
  const { root, reader, run } = await stage(t);
  const refused = await run(`namespace delete -token=${reader.SecretID} x`);
  assert.match(refused.err, /403 \(Permission denied\)/);
  const [, id = ''] = /"serai acl explain ([0-9a-f]{16})" explains the denial/.exec(refused.err) ?? [];
  const why = await run(`acl explain -token=${root} ${id}`);
  assert.equal(why.code, 0, why.err);
  assert.match(why.out, /Decision += refused\nNeeded += a management token\n/);
  assert.ok(why.out.includes(reader.AccessorID));
  const forbidden = await run(`acl explain -token=${reader.SecretID} ${id}`);
  assert.deepEqual([forbidden.code, forbidden.out], [1, '']);
  assert.match(forbidden.err, /403 \(Permission denied\)/);

  const submit = await run(`acl explain submit-job on namespace default -token=${reader.SecretID}`);
  assert.equal(submit.code, 2);
  assert.match(submit.out, /Rule += namespace "default" \(policy reader, line 1\)\n/);
  assert.match(submit.out, /\n {2}capabilities = \["submit-job"\]\n\}\n$/);
  const read = await run(`acl explain -token=${root} -accessor=${reader.AccessorID} read-job`);
  assert.deepEqual([read.code, /Decision += allowed/.test(read.out)], [0, true]);
  assert.match((await run('acl explain fly')).err, /no capability "fly"/);
});

test('the policy that a token needs is generated from its audit log', async (t) => {
  const { reader, run, closeLog } = await stage(t);
  await run(`job status -token=${reader.SecretID}`);
  await run(`operator api -token=${reader.SecretID} /v1/job/web`);
  await run(`namespace delete -token=${reader.SecretID} x`);
  const path = await closeLog();
  const own = await run(`acl policy generate -token=${reader.AccessorID.slice(0, 8)} ${path}`);
  assert.deepEqual(
    [own.code, own.out],
    [0, 'namespace "default" {\n  capabilities = ["list-jobs", "read-job"]\n}\n'],
    'what was refused is no part of it',
  );
  assert.match(own.err, /^The log of an agent omits metrics scrapes/);
  const all = await run(`acl policy generate -token= ${path}`);
  assert.match(all.err, /Must specify the accessor ID/);
  const nobody = await run(`acl policy generate -token=xyz ${path}`);
  assert.deepEqual([nobody.code, nobody.out], [1, '']);
  assert.match(nobody.err, /no allowed request by xyz/);
});

test('a request for all namespaces is reported, and grants nothing in a generated policy', async (t) => {
  const { reader, run, closeLog } = await stage(t);
  await run(`job status -token=${reader.SecretID} -namespace=*`);
  await run(`namespace list -token=${reader.SecretID}`);
  const path = await closeLog();
  const { code, out, err } = await run(`acl policy generate -token=${reader.AccessorID} ${path}`);
  assert.equal(code, 0);
  assert.doesNotMatch(out, /namespace/);
  assert.match(err, /Not covered.*job\.list.*\n.*Not covered.*namespace\.list/);
});

test('catalog requests are reported as not covered by a generated policy', async (t) => {
  const { reader, run, closeLog } = await stage(t);
  await run(`job status -token=${reader.SecretID}`);
  const path = await closeLog();
  await writeFile(path, (await readFile(path, 'utf8')).replaceAll('"job.list"', '"consul.catalog.services"'));
  const { out, err } = await run(`acl policy generate -token=${reader.AccessorID} ${path}`);
  assert.match(out, /No rule can be derived/);
  assert.match(err, /Not covered.*requests to the catalog/);
});

test('-help works after a flag with a separate value', async (t) => {
  const { run } = await stage(t);
  assert.match((await run('acl policy generate -token abc -help')).out, /^Usage: serai acl policy generate/);
});
