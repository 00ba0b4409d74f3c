// SPDX-License-Identifier: MPL-2.0
// `serai apply` and Git sources on a `serai up` cluster with two tenants.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import {
  chmodSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { serveGit } from './stage/git-server.ts';
import { unmountBelow } from './stage/mounts.ts';
import { endProcessesOf } from './stage/processes.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';

const job = (
  name: string,
  { command = 'exec sleep 1000', head = '', count = 1 } = {},
): string => `job "${name}" {
  ${head}
  group "main" {
    count = ${count}
    update {
      auto_revert      = true
      min_healthy_time = "1s"
      progress_deadline = "0s"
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
// Confined tasks reach their directories by path.
chmodSync(directory, 0o711);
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

before(() => ok(`up -data-dir=${data} -http-port=5646 -bind=${host}`));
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
    'all/teams/shop.namespace.hcl':
      'name = "shop"\ncapabilities { enabled_task_drivers = ["*", "raw_exec"] }',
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
  assert.doesNotMatch(await ok('job status -namespace=shop'), /^a /m);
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
  write({ 'moved/old.nomad.hcl': idle('old') });
  await ok('apply -detach -namespace=shop moved', tenant);
  assert.deepEqual(steps(await ok('apply -prune -check -namespace=shop app')), []);
  write({ 'app/kept.nomad.hcl': null });
  assert.match(await exits(1, 'apply -prune -namespace=shop app'), /declares no objects/);
});

test('a batch job that was garbage collected runs again only for a job that depends on it', async () => {
  const seed = job('seed', { head: 'type = "batch"', command: 'true' }).replace(/update \{[^}]*\}/, '');
  write({ 'once/seed.nomad.hcl': seed });
  await ok('apply -namespace=shop once', tenant);
  await eventually('the collection of the job', waitTimeoutMs, async () => {
    await ok('system gc');
    return (await run('job inspect -namespace=shop seed')).code === 1 || undefined;
  });
  await ok('apply -check -namespace=shop once', tenant);
  write({ 'once/user.nomad.hcl': idle('user', 'depends_on = ["seed"]') });
  assert.deepEqual(steps(await exits(2, 'apply -check -namespace=shop once', tenant)), [
    'create job shop/seed',
    'create job shop/user',
  ]);
});

test('apply names a dependency that failed, also after its own evaluation was garbage collected', async () => {
  const command = `until [ -e ${directory}/collected ]; do sleep 0.1; done; exit 3`;
  write({
    'failing/step.nomad.hcl': job('step', { head: 'type = "batch"', command }).replace(
      /update \{[^}]*\}/,
      'reschedule { attempts = 0 }',
    ),
    'failing/next.nomad.hcl': job('next', { head: 'depends_on = ["step"]' }),
  });
  const applying = exits(1, 'apply -namespace=shop failing', tenant);
  await eventually('the collection of the evaluation', waitTimeoutMs, async () => {
    await ok('system gc');
    const evaluations = await ok('eval list -namespace=shop -job=next');
    return (evaluations.includes('blocked') && !evaluations.includes('job-register')) || undefined;
  });
  write({ collected: '' });
  assert.match(await applying, /shop\/next is not deployed: waiting for job "step", which failed/);
});

test('apply prunes nothing while a Git submodule is not fetched', async () => {
  write({ 'parts/main.nomad.hcl': idle('main'), 'parts/team/part.nomad.hcl': idle('part') });
  await ok('apply -detach -namespace=shop parts', tenant);
  write({ 'parts/team/part.nomad.hcl': null });
  const check = 'apply -prune -check -namespace=shop parts';
  assert.deepEqual(steps(await exits(2, check, tenant)), ['remove job shop/part']);
  write({ '.gitmodules': '[submodule "team"]\n\tpath = parts/team\n' });
  assert.match(await exits(1, check, tenant), /team is a Git submodule/);
});

// In CI, integration/server/apply.test.ts covers this.
test('a repeated apply waits for an earlier deployment, and keeps failing after a failure', {
  skip: skipUnlessNightly(),
}, async () => {
  write({ 'again/late.nomad.hcl': job('late') });
  await ok('apply -detach -namespace=shop again', tenant);
  await ok('apply -namespace=shop again', tenant);
  assert.match(await ok('job deployments -latest -namespace=shop late'), /successful/);
  write({
    'again/late.nomad.hcl': null,
    'again/lost.nomad.hcl': job('lost', { head: 'datacenters = ["none"]' }),
  });
  await exits(1, 'apply -namespace=shop again', tenant);
  assert.match(
    await exits(1, 'apply -namespace=shop again', tenant),
    /shop\/lost is not deployed: it can't be placed/,
  );
  await exits(2, 'apply -check -namespace=shop again', tenant);
});

test('apply waits for a renamed job that needs the port of the pruned one', async () => {
  const withPort = (name: string): string =>
    job(name).replace('count = 1', 'network {\n port "http" { static = 18099 }\n }');
  write({ 'rename/a.nomad.hcl': withPort('before') });
  await ok('apply -detach -namespace=shop rename', tenant);
  write({ 'rename/a.nomad.hcl': withPort('after') });
  assert.match(await ok('apply -prune -namespace=shop rename', tenant), /Deployment "\w+" successful/);
});

// In CI, integration/server/apply.test.ts covers this.
test('apply prunes a replaced dependency after the job that needed it is deployed', {
  skip: skipUnlessNightly(),
}, async () => {
  const files = (name: string) => ({
    'swap/step.nomad.hcl': job(name, { head: 'type = "batch"', command: 'true' }).replace(
      /update \{[^}]*\}/,
      '',
    ),
    'swap/app.nomad.hcl': job('app', {
      head: `depends_on = ["${name}"]`,
      command: `exec sleep 1000 # ${name}`,
    }),
  });
  write(files('step-1'));
  await ok('apply -namespace=shop swap', tenant);
  write(files('step-2'));
  const output = await ok('apply -prune -namespace=shop swap', tenant);
  assert.match(
    output,
    /after job shop\/app is deployed.*Deployment "\w+" successful.*Removed job shop\/step-1/s,
  );
});

test('namespace apply takes the name of a directory as a name', async () => {
  write({ 'staging/web.nomad.hcl': idle('web') });
  assert.match(await ok('namespace apply staging'), /applied namespace "staging"/);
});

/** Commits the files of the repository `site`, signed with an SSH key, and returns the commit. */
function commit(files: Readonly<Record<string, string | null>>, key = 'trusted'): string {
  write(Object.fromEntries(Object.entries(files).map(([name, text]) => [`site/${name}`, text])));
  const settings = ['user.name=t', 'user.email=t@example.com', 'gpg.format=ssh', `user.signingKey=../${key}`];
  const git = (...args: string[]): string =>
    execFileSync('git', [...settings.flatMap((each) => ['-c', each]), ...args], {
      cwd: join(directory, 'site'),
      encoding: 'utf8',
      stdio: 'pipe',
    });
  git('init');
  git('add', '-A');
  git('commit', '--allow-empty', '-m', 'change', key === '' ? '--no-gpg-sign' : '-S');
  return git('rev-parse', 'HEAD').trim();
}

test('a Git source deploys signed commits with its own token, and holds a version that was rolled back', async (t) => {
  const server = await serveGit(directory, { host, login: 'ci:s3cret-password' });
  t.after(() => server.close());
  for (const key of ['trusted', 'stranger'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(directory, key)]);
  write({ password: 's3cret-password\n' });
  const web = async () => JSON.parse(await ok('job inspect -namespace=shop web')).Job;
  const first = commit({
    'jobs/web.nomad.hcl': job('web'),
    'jobs/extra.nomad.hcl': idle('extra', 'meta { run = uuidv4() }'),
  });
  const create = `git create -namespace=shop -policy=shop -prune -path=jobs -interval=1h -url=http://${host}:8418/site -username=ci -password-file=password -signers=trusted.pub site`;
  assert.match(await exits(1, create, tenant), /Permission denied/);
  const { stdout, stderr } = await run(create);
  assert.match(stdout + stderr, /Status += synced/);
  await eventually(
    'the first version is stable',
    waitTimeoutMs,
    async () => (await web()).Stable || undefined,
  );
  assert.deepEqual((await web()).Origin, { Source: 'git:site', Path: 'web.nomad.hcl', Commit: first });
  await ok('git update -interval=2h site');
  const extra = JSON.parse(await ok('job inspect -namespace=shop extra')).Job;
  assert.equal(extra.Version, 0, 'parsing the same commit again changes nothing');

  const fails = async (message: RegExp): Promise<void> =>
    assert.match(await exits(1, 'git sync site', tenant), message);
  commit({ 'jobs/extra.nomad.hcl': null }, 'stranger');
  await fails(/is not signed by one of/);
  commit({}, '');
  await fails(/is not signed by one of/);
  commit({ 'jobs/x.nomad.hcl': idle('x', 'namespace = "blog"') });
  await fails(/Permission denied: x\.nomad\.hcl/);
  assert.match((await run('attention -namespace=shop', tenant)).stdout, /Git source site cannot be applied/);
  assert.doesNotMatch(await ok('job status -namespace=shop extra'), /stopped/);

  execFileSync('git', ['clone', '-q', '.', 'jobs/team'], { cwd: join(directory, 'site') });
  commit({ 'jobs/x.nomad.hcl': null });
  assert.match((await run('git sync site', tenant)).stderr, /team is a Git submodule/);
  assert.doesNotMatch(await ok('job status -namespace=shop extra'), /stopped/);
  rmSync(join(directory, 'site/jobs/team'), { recursive: true });

  const bad = commit({ 'jobs/web.nomad.hcl': job('web', { command: 'exit 3' }) });
  await ok('git sync site', tenant);
  assert.match(await ok('job status -namespace=shop extra'), /stopped/);
  await eventually('the rollback', waitTimeoutMs, async () => (await web()).Version === 2 || undefined);
  assert.match(await exits(2, 'git sync site', tenant), /Held: job shop\/web: its deployment failed/);
  const last = commit({});
  assert.match(await ok('git sync site', tenant), /Status += synced/);
  const reset = (to: string): unknown =>
    execFileSync('git', ['reset', '-q', '--hard', to], { cwd: join(directory, 'site') });
  reset(first);
  await fails(/does not descend from the applied commit/);
  reset(last);

  await ok(`acl token delete ${/^git:site .* (\S{36}) /m.exec(await ok('acl token list'))?.[1]}`);
  await fails(/"serai git update site" creates a new one/);
  // By now, the last commit's deployment may have failed too.
  assert.ok([0, 2].includes((await run('git update site')).code ?? 1));

  server.close().closeAllConnections();
  await fails(/git failed to clone/);
  const files = globSync([
    `${data}/server/**`,
    `${data}/audit/**`,
    `${data}/git-sources/**`,
    `${data}/*.log`,
  ]);
  const stored = files
    .filter((path) => statSync(path).isFile())
    .map((path) => readFileSync(path, 'latin1'))
    .join();
  assert.ok(stored.includes(`"object":"web","commit":"${bad}"`), 'the audit log has the commit');
  assert.ok(!stored.includes('s3cret-password'));
  await ok('git delete site');
  assert.doesNotMatch(await ok('acl token list'), /git:site/);
});
