// SPDX-License-Identifier: MPL-2.0
// Notifications of a `serai up` cluster with two tenants, sent to a webhook and to a real SMTP server.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHmac, randomInt, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { unmountBelow } from './stage/mounts.ts';
import { endProcessesOf } from './stage/processes.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';

const job = (command: string): string => `job "web" {
  group "web" {
    update {
      canary           = 1
      auto_promote     = true
      auto_revert      = true
      min_healthy_time = "1s"

      progress_deadline = "0s"
    }
    restart {
      attempts = 0
      mode     = "fail"
    }
    task "web" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "${command}"]
      }
    }
  }
}`;

const policy = `operator { policy = "write" }
namespace "shop" { capabilities = ["submit-job", "read-job"] }`;
/** A token with it can control a job that a management token has run unconfined, which is a security finding. */
const riskyPolicy = 'namespace "blog" { capabilities = ["submit-job"] }';

const skip = globSync('/usr/bin/aiosmtpd').length === 0 && 'aiosmtpd is not installed';

test('a rollback is notified once to its namespace, despite a restart and a receiver outage', {
  skip,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-notify-'));
  // Confined tasks reach their directories by path.
  chmodSync(directory, 0o711);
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
    eventually(what, waitTimeoutMs, () => holds() || undefined);

  let status = 503;
  const requests: { url: string; headers: Record<string, unknown>; body: string; status: number }[] = [];
  const receiver = createServer(async (request, response) => {
    requests.push({ url: request.url ?? '', headers: request.headers, body: await text(request), status });
    response.writeHead(status).end();
  });
  await once(receiver.listen(8099, host), 'listening');
  const smtp = spawn('/usr/bin/aiosmtpd', ['-n', '-l', `${host}:8025`], { env: { PYTHONUNBUFFERED: '1' } });
  let mails = '';
  smtp.stdout.on('data', (chunk) => {
    // Quoted-printable breaks long lines anywhere.
    mails = `${mails}${chunk}`.replace(/=\r?\n/g, '');
  });
  t.after(async () => {
    receiver.close();
    smtp.kill();
    await run(`down -data-dir=${data} -stop-tasks`);
    await endProcessesOf(directory);
    unmountBelow(directory);
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  await ok(`up -data-dir=${data} -http-port=5646 -ui-port=5649 -bind=${host}`);
  writeFileSync(join(directory, 'policy.hcl'), policy);
  writeFileSync(join(directory, 'risky.hcl'), riskyPolicy);
  writeFileSync(join(directory, 'good.hcl'), job('exec sleep 1000'));
  writeFileSync(join(directory, 'bad.hcl'), job('exit 3'));
  await Promise.all(
    [
      'namespace apply -enabled-task-drivers=*,raw_exec shop',
      'namespace apply blog',
      'acl policy apply shop policy.hcl',
    ].map((line) => ok(line)),
  );
  await ok('acl policy apply risky risky.hcl');
  await ok('acl token create -policy=risky');
  await ok('job run -namespace=blog -detach good.hcl');
  const tenant = { NOMAD_TOKEN: (await ok('acl token create -policy=shop -t {{.SecretID}}')).trim() };

  const url = `http://${host}:8099/s3cret-path`;
  const [created] = await Promise.all([
    ok(`notify create -name=shop -namespaces=shop -url=${url}`, tenant),
    ok(`notify create -name=blog -namespaces=blog -format=ntfy -url=http://:tk_1@${host}:8099/blog`),
    ok(`notify create -name=all -url=smtp://${host}:8025 -from=serai@example.com -to=ops@example.com`),
  ]);
  const denied = [
    `create -name=x -url=${url}`,
    `create -name=x -namespaces=blog -url=${url}`,
    'delete all',
    'test blog',
  ];
  for (const { stderr } of await Promise.all(denied.map((line) => run(`notify ${line}`, tenant))))
    assert.match(stderr, /Permission denied/);
  assert.match((await run('notify test blog')).stderr, /HTTP status 503/);
  assert.equal(requests[0]?.headers['authorization'], `Basic ${btoa(':tk_1')}`);

  await ok('job run -namespace=shop good.hcl', tenant);
  await ok('job run -namespace=shop -detach bad.hcl', tenant);
  const ofShop = () => requests.filter((request) => request.url === '/s3cret-path');
  await until('the first attempt', () => ofShop().length > 0);
  await until('the emails', () => /rolled back/.test(mails) && /Security finding/.test(mails));
  assert.match(
    await ok('notify list', tenant),
    /^shop +webhook +http:\/\/[\d.:]+ +shop .* failed: HTTP status 503$/m,
  );

  await ok(`down -data-dir=${data}`);
  status = 204;
  await ok(`up -data-dir=${data}`);
  await eventually(
    'the queue is empty',
    waitTimeoutMs,
    async () => !/failed/.test(await ok('notify list')) || undefined,
  );
  const [delivered, ...again] = ofShop().filter((request) => request.status === 204);
  assert.ok(delivered);
  assert.deepEqual([again, requests.length - ofShop().length], [[], 1]);
  const { body, headers } = delivered;
  assert.equal(headers['webhook-id'], ofShop()[0]?.headers['webhook-id']);
  assert.deepEqual(
    JSON.parse(body).data.Alerts.map(({ Status, Namespace, What }: Record<string, string>) => [
      Status,
      Namespace,
      What,
    ]),
    [['firing', 'shop', 'Version 1 of web failed and was rolled back to version 0']],
  );
  const key = Buffer.from(/whsec_(\S+)/.exec(created)?.[1] ?? '', 'base64');
  const signed = `${headers['webhook-id']}.${headers['webhook-timestamp']}.${body}`;
  assert.equal(
    headers['webhook-signature'],
    `v1,${createHmac('sha256', key).update(signed).digest('base64')}`,
  );

  // Neither half reaches the limit of 100 by itself.
  const ca = readFileSync(globSync(`${data}/**/ca.pem`)[0] ?? '');
  for (let count = 0; count < 120; count += 1) {
    const headers = count % 2 === 0 ? {} : { 'X-Nomad-Token': randomUUID() };
    const options = {
      ca,
      headers,
      checkServerIdentity: () => undefined,
      localAddress: `127.0.9.${count + 1}`,
    };
    const [response] = await once(get(`https://${host}:5649/v1/jobs`, options), 'response');
    assert.equal(response.resume().statusCode, 403);
  }
  await until('the email about denied requests', () => /requests were denied/.test(mails));

  const files = globSync([`${data}/server/**`, `${data}/audit/**`, `${data}/*.log`]).filter((path) =>
    statSync(path).isFile(),
  );
  assert.ok(files.length > 2);
  assert.deepEqual(
    files.filter((path) => readFileSync(path).includes('s3cret-path')),
    [],
  );
});
