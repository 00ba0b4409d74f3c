// SPDX-License-Identifier: MPL-2.0
// Retained task logs of a `serai up` cluster with two tenants whose jobs have the same name.

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { unmountBelow } from './stage/mounts.ts';
import { endProcessesOf } from './stage/processes.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';

const job = `job "report" {
  type = "batch"
  group "main" {
    task "app" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "echo hello from $NOMAD_NAMESPACE; sleep 0.2; echo Failure in $NOMAD_NAMESPACE >&2; sleep 0.2; echo 2001-01-01T00:00:00Z bye"]
      }
    }
  }
}`;

test('logs outlive their allocation and job, and only their own namespace can search them', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-logs-'));
  const data = join(directory, 'data');
  const host = `127.${randomInt(1, 255)}.${randomInt(0, 255)}.1`;
  const run = (line: string, env = {}) =>
    runProgram(line.split(' '), { env: { HOME: directory, ...env }, cwd: directory });
  const ok = async (line: string, env = {}): Promise<string> => {
    const { code, stdout, stderr } = await run(line, env);
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout;
  };
  const until = (what: string, holds: () => unknown) =>
    eventually(what, waitTimeoutMs, async () => (await holds()) || undefined);
  t.after(async () => {
    await run(`down -data-dir=${data} -stop-tasks`);
    await endProcessesOf(directory);
    unmountBelow(directory);
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  await ok(`up -data-dir=${data} -http-port=5646 -bind=${host}`);
  writeFileSync(join(directory, 'job.hcl'), job);
  writeFileSync(
    join(directory, 'policy.hcl'),
    'namespace "shop" { capabilities = ["read-logs"] }\nnamespace "blog" { capabilities = ["read-job"] }',
  );
  await ok('acl policy apply reader policy.hcl');
  const reader = { NOMAD_TOKEN: JSON.parse(await ok('acl token create -json -policy=reader')).SecretID };
  for (const namespace of ['shop', 'blog']) {
    await ok(`namespace apply ${namespace}`);
    await ok(`job run -detach -namespace=${namespace} job.hcl`);
  }
  for (const namespace of ['shop', 'blog']) {
    await until(
      'output',
      async () => (await run(`job logs -namespace=${namespace} -grep=bye report`)).stdout,
    );
    const texts = (await ok(`job logs -namespace=${namespace} report`)).match(/(?<=\| )\w+/g);
    assert.deepEqual(texts, ['hello', 'Failure', '2001']);
    const cut = await run(`job logs -namespace=${namespace} -bytes=30 report`);
    assert.deepEqual(cut.stdout.match(/(?<=\| )\w+/g), ['Failure', '2001']);
    assert.match(cut.stderr, /Older lines of std(out|err) are left out/);
    await ok(`job stop -purge -detach -namespace=${namespace} report`);
  }
  await until('garbage collection', async () => {
    await ok('system gc');
    return globSync(`${data}/**/alloc/logs`).length === 0;
  });

  const { stderr: hint } = await run('job logs -namespace=shop report');
  assert.match(await ok(/: serai (job logs .*)/.exec(hint)?.[1] ?? ''), /Failure in shop/);
  const found = await ok('job logs -namespace=shop -since=1d -grep=failure report', reader);
  assert.match(found, /^\d{4}-\S+Z [0-9a-f]{8} app \| Failure in shop\n$/);
  assert.equal(await ok('job logs -namespace=shop -until=1h report', reader), '');
  const newer = await run('job logs -namespace=shop -limit=1 report', reader);
  const cursor = /-cursor (\S+)/.exec(newer.stderr)?.[1];
  const older = await run(`job logs -namespace=shop -limit=1 -cursor=${cursor} report`, reader);
  assert.equal(older.stdout + newer.stdout, await ok('job logs -namespace=shop -limit=2 report', reader));
  assert.match(older.stdout + newer.stdout, /Failure.*bye/s);
  assert.doesNotMatch((await run('job logs -namespace=shop -limit=3 report', reader)).stderr, /Older lines/);
  for (const [flags, message] of [
    ['-namespace=shop -cursor=next', /cursor must be a value/],
    ['-namespace=blog -since=1h', /Permission denied/],
    ['-namespace=* -since=1h', /Permission denied/],
    ['-namespace=shop -since=yesterday', /since must be a duration/],
    ['-namespace=shop -since=1h -f', /-f can't be combined/],
  ] as const) {
    const { code, stdout, stderr } = await run(`job logs ${flags} report`, reader);
    assert.deepEqual([code, stdout], [1, ''], flags);
    assert.match(stderr, message);
  }
  await ok('operator api -X DELETE /v1/namespace/shop');
  await ok('namespace apply -yes shop');
  assert.equal(await ok('job logs -namespace=shop -since=1h report', reader), '');
});
