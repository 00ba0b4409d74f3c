// SPDX-License-Identifier: MPL-2.0
// `serai apply` and Git sources on a `serai up` cluster with two tenants.

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { unmountBelow } from './stage/mounts.ts';
import { endProcessesOf } from './stage/processes.ts';
import { runProgram } from './stage/program.ts';

const job = (
  name: string,
  { command = 'exec sleep 1000', head = '', count = 1 } = {},
): string => `job "${name}" {
  ${head}
  group "main" {
    count = ${count}
    update {
      auto_revert      = true
      min_healthy_time = "100ms"
    }
    restart {
      attempts = 0
      mode     = "fail"
    }
    task "main" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "${command}"]
      }
    }
  }
}`;
const idle = (name: string, head = ''): string => job(name, { head, count: 0 });

const directory = mkdtempSync(join(tmpdir(), 'serai-apply-'));
const data = join(directory, 'data');
const host = `127.${randomInt(1, 255)}.${randomInt(0, 255)}.1`;
let tenant = {};

const run = (line: string, env = {}) =>
  runProgram(line.split(' '), { env: { HOME: directory, ...env }, cwd: directory });
async function exits(code: number, line: string, env = {}): Promise<string> {
  const result = await run(line, env);
  assert.equal(result.code, code, `serai ${line}:\n${result.stdout}${result.stderr}`);
  return code === 0 ? result.stdout : result.stdout + result.stderr;
}
const ok = (line: string, env = {}): Promise<string> => exits(0, line, env);
const steps = (output: string): string[] => output.match(/^(create|update|remove|hold) +\S+ \S+/gm) ?? [];

/** Writes files below the test's directory. Null deletes one. */
function write(files: Readonly<Record<string, string | null>>): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    if (text === null) rmSync(path);
    else writeFileSync(path, text);
  }
}

before(() => ok(`up -data-dir=${data} -bind=${host}`));
after(async () => {
  await run(`down -data-dir=${data} -stop-tasks`);
  await endProcessesOf(directory);
  unmountBelow(directory);
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
});

test('apply creates every kind in dependency order, waits for deployments, and then finds no drift', async () => {
  const inShop = 'namespace = "shop"';
  write({
    'all/api.nomad.hcl': job('api', { head: `${inShop}\n depends_on = ["db"]` }),
    'all/db.nomad.hcl': `variable "note" {}\n${job('db', { head: `${inShop}\n meta { note = var.note }` })}`,
    'all/db.vars.hcl': 'note = "x"',
    'all/data.volume.hcl': `${inShop}\ntype = "host"\nname = "data"\nplugin_id = "mkdir"`,
    'all/mesh.intentions.hcl':
      'intention {\n source = "shop/api"\n destination = "shop/db"\n action = "allow"\n}',
    'all/teams/shop.namespace.hcl': 'name = "shop"',
    'all/teams/blog.namespace.hcl': 'name = "blog"',
    'all/teams/shop.policy.hcl': 'namespace "shop" { capabilities = ["submit-job", "read-job"] }',
  });
  const output = await ok('apply all');
  assert.deepEqual(steps(output), [
    'create namespace blog',
    'create namespace shop',
    'create policy shop',
    'create host-volume shop/data',
    'create intention shop/db',
    'create job shop/db',
    'create job shop/api',
  ]);
  assert.equal(output.match(/Deployment "\w+" successful/g)?.length, 2, output);
  assert.match(await ok('apply -check all'), /0 to remove, 7 unchanged/);
  tenant = { NOMAD_TOKEN: (await ok('acl token create -policy=shop -t {{.SecretID}}')).trim() };

  write({ 'all/api.nomad.hcl': null, 'all/data.volume.hcl': null, 'all/mesh.intentions.hcl': null });
  assert.deepEqual(steps(await ok('apply -prune all')), ['remove job shop/api', 'remove intention shop/db']);
});

test('an error or a missing permission in one file changes nothing', async () => {
  const cases = [
    ['job "b" {', /b\.nomad\.hcl/],
    [idle('b', 'priority = 1000'), /b\.nomad\.hcl: .*priority/s],
    [idle('a'), /job shop\/a is also declared in a\.nomad\.hcl/],
    [
      idle('b', 'namespace = "blog"'),
      /Permission denied: b\.nomad\.hcl: needs namespace:read-job in namespace "blog"/,
    ],
  ] as const;
  for (const [text, message] of cases) {
    write({ 'bad/a.nomad.hcl': idle('a'), 'bad/b.nomad.hcl': text });
    assert.match(await exits(1, 'apply -namespace=shop bad', tenant), message);
  }
  write({ 'bad/b.nomad.hcl': null, 'bad/shop.policy.hcl': 'operator { policy = "write" }' });
  assert.match(await exits(1, 'apply -namespace=shop bad', tenant), /Permission denied.*needs management/);
  assert.match(await exits(1, 'job inspect -namespace=shop a'), /No job/i);
});

test('prune removes only what the same source created in the same namespace, and never for an empty directory', async () => {
  write({
    'app/kept.nomad.hcl': idle('kept'),
    'app/old.nomad.hcl': idle('old'),
    'app/manual.nomad.hcl': idle('manual'),
  });
  await ok('job run -detach -namespace=shop app/manual.nomad.hcl', tenant);
  await Promise.all([
    ok('apply -detach -namespace=shop app', tenant),
    ok('apply -detach -namespace=blog app'),
  ]);
  write({ 'app/old.nomad.hcl': null, 'app/manual.nomad.hcl': null });
  assert.deepEqual(steps(await ok('apply -prune -check -source=other -namespace=shop app')), []);
  assert.deepEqual(steps(await exits(2, 'apply -prune -check -namespace=shop app')), ['remove job shop/old']);
  write({ 'app/kept.nomad.hcl': null });
  assert.match(await exits(1, 'apply -prune -namespace=shop app'), /declares no objects/);
});
