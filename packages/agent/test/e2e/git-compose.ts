// SPDX-License-Identifier: MPL-2.0
// Git sources that release Compose projects for two tenants, from a real Git server. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { serveGit } from './stage/git-server.ts';
import { GitShop, gitLogin } from './stage/git-shop.ts';

const machine = await ComposeMachine.start({ isDefault: true });
const server = await serveGit(machine.directory, { host: '127.0.0.1', login: gitLogin });
after(async () => {
  server.close();
  await machine.stop();
});

const compose = (more = ''): string => `services:
  web:
    image: serai/test:1
    init: true
    command: busybox httpd -f -p 80 -h /site
    volumes: ["./site:/site:ro"]
    environment: { PASSWORD: "\${PASSWORD:?}" }
    deploy: { update_config: { monitor: 1s } }
    labels:
      - traefik.enable=true
      - traefik.http.routers.web.rule=Host(\`\${DOMAIN:?}\`)
      - traefik.http.routers.web.entrypoints=web
      - traefik.http.services.web.loadbalancer.server.port=80
${more}`;
const worker = `  worker: { image: "serai/test:1", init: true, command: sleep 999, deploy: { update_config: { monitor: 1s } } }`;
const password = 'correct-horse';

const [env, otherEnv] = await Promise.all([machine.deployer('dev'), machine.deployer('other')]);
const shop = new GitShop(machine, 'dev');
const other = new GitShop(machine, 'other');
const deployer = { env, cwd: shop.directory };

async function exits(code: number, line: string, options = {}): Promise<string> {
  const { stdout, stderr, ...result } = await machine.serai(line, options);
  assert.equal(result.code, code, `serai ${line}:\n${stdout}${stderr}`);
  return stdout + stderr;
}
const attention = async (): Promise<string> => (await machine.serai('attention', deployer)).stdout;
const advice = async (start: string): Promise<string> => {
  const text = await attention();
  return new RegExp(`\\$ serai (${start} .*)`).exec(text)?.[1] ?? assert.fail(text);
};
const history = async (): Promise<string[]> =>
  ((await shop.source()).Commits ?? []).map(({ Subject, State }) => `${Subject} ${State}`);

test('a new project names what its policy lacks and its missing values, and is then released by itself', async () => {
  await machine.ok('ingress reserve -namespace=dev dev.test');
  const commit = shop.push('one', {
    'compose.yaml': compose(worker),
    'site/index.html': 'one',
    '.env': 'PASSWORD=dev',
  });
  const create = await shop.createCommand();
  await machine.ok(
    `acl policy apply weak ${machine.file('weak.hcl', 'namespace "dev" { policy = "read" }')}`,
  );
  assert.match(
    await exits(1, create.replace('git-dev', 'weak')),
    /lacks submit-job, .*read on the variable nomad\/jobs\/shop/,
  );
  assert.match(await exits(1, 'git update -policy=git-dev dev'), /has no value for DOMAIN, PASSWORD/);

  const set = (await advice('compose env set')).replace('VALUE', 'dev.test').replace('VALUE', password);
  assert.match(await exits(1, set, { env: otherEnv }), /Permission denied/);
  assert.match(await exits(1, set.replace('=shop', '=typo'), { env }), /there is no project "typo"/);
  await machine.ok(set, { env });
  const released = await shop.until(commit, 'released');
  await shop.serves('one');
  assert.equal(released.Release, 1);
  assert.match(released.Log, /\.env is not read/);
  assert.match(
    await machine.ok('compose exec -i=false web busybox env', deployer),
    new RegExp(`^PASSWORD=${password}$`, 'm'),
  );
  assert.doesNotMatch(await attention(), /Git source/);
});

test('only those who may read logs in its namespace get the log of a commit', async () => {
  await machine.ok(
    `acl policy apply jobs ${machine.file('jobs.hcl', 'namespace "dev" { capabilities = ["read-job"] }')}`,
  );
  const NOMAD_TOKEN = JSON.parse(await machine.ok('acl token create -policy=jobs -json')).SecretID;
  assert.deepEqual(
    (await shop.source({ ...env, NOMAD_TOKEN })).Commits?.map(({ Log }) => Log),
    [''],
  );
  assert.match(await machine.ok('git status -log=latest dev', deployer), /Releasing "shop"/);
  assert.match(await exits(1, 'git status dev', { env: otherEnv }), /not found/);
});

test('a failed commit leaves the old one serving, shows no value, and only "git sync" tries it again', async () => {
  const commit = shop.push('broken', {
    'compose.yaml': compose(`${worker}\n  bad: { image: x, mem_limit: "\${PASSWORD}" }`),
  });
  const output = await exits(1, 'git sync dev', deployer);
  assert.match(output, /\[redacted\]/);
  assert.ok(!output.includes(password));
  assert.match(await attention(), new RegExp(`Commit ${commit.slice(0, 12)} of Git source dev has failed`));
  await exits(1, 'git update -interval=6s dev');
  assert.deepEqual(await history(), ['broken failed', 'one released']);
  await exits(1, 'git sync dev', deployer);
  assert.deepEqual(await history(), ['broken failed', 'broken failed', 'one released']);
  assert.equal(await shop.page(), 'one');
});

test('the removal of a service waits for consent to exactly that commit', async () => {
  const first = shop.push('two', { 'compose.yaml': compose(), 'site/index.html': 'two' });
  assert.match(await exits(1, 'git sync dev', deployer), /worker: is not in these files/);
  const outdated = await advice('git accept');
  assert.ok(outdated.endsWith(first.slice(0, 12)));
  shop.push('three', { 'site/index.html': 'three' });
  await exits(1, 'git sync dev', deployer);
  assert.match(await exits(1, outdated, deployer), /is not the newest commit/);
  assert.equal(await shop.page(), 'one');

  const accept = await advice('git accept');
  await exits(1, accept, { env: otherEnv });
  await machine.ok(accept, deployer);
  await shop.serves('three');
  assert.deepEqual((await history()).slice(0, 2), ['three released', 'two superseded']);
});

test("a committed env file does not replace the cluster's values without consent", async () => {
  assert.match(
    await exits(1, 'git update -env-file=.env dev'),
    /values in \.env would replace .*\nPASSWORD would come from an env file .*\nTo continue: serai git accept/,
  );
  await machine.ok('git update -env-file= dev');
});

test('neither a sync nor the next commit undoes a rollback without consent', {
  skip: skipUnlessNightly(),
}, async () => {
  await machine.ok('compose rollback', deployer);
  assert.match(await exits(2, 'git sync dev', deployer), /Held: project shop runs release 3, a rollback/);
  shop.push('four', { 'compose.yaml': compose(worker), 'site/index.html': 'four' });
  assert.match(await exits(1, 'git sync dev', deployer), /a rollback.*\nTo continue: serai git accept/);
  assert.equal(await shop.page(), 'one');
  await machine.ok(await advice('git accept'), deployer);
  await shop.serves('four');

  machine.file('dev/shop/site/index.html', 'by hand');
  await machine.ok('compose up -yes -env-file=/dev/null', deployer);
  assert.match(await exits(2, 'git sync dev', deployer), /a manual release/);
  assert.equal(await shop.page(), 'by hand');
  await machine.ok(await advice('git accept'), deployer);
  await shop.serves('four');
});

test('a value that only a release can change is released by itself', {
  skip: skipUnlessNightly(),
}, async () => {
  const commit = shop.git('rev-parse', 'HEAD');
  await machine.ok('ingress reserve -namespace=dev moved.test');
  await exits(2, 'compose env set DOMAIN=moved.test', deployer);
  await shop.until(commit, 'released');
  await shop.serves('four', 'moved.test');
});

test('the advice for an env file and a secret that Git lacks gets their values to the service', {
  skip: skipUnlessNightly(),
}, async () => {
  const files = (secret: string) => ({
    '.gitignore': '*.secret',
    'compose.yaml': `${compose('    env_file: env.secret\n    secrets: [key]')}\nsecrets: { key: { ${secret} } }`,
    'env.secret': 'TOKEN=of-the-file',
    'key.secret': 'first-key',
  });
  shop.push('ignored files', files('file: key.secret'));
  assert.match(await exits(1, 'git sync dev', deployer), /run "serai compose up" once with that file/);
  await machine.ok('compose up -yes -env-file=/dev/null', deployer);
  assert.match(await exits(1, 'git sync dev', deployer), /replace its "file" with "environment: NAME"/);

  const commit = shop.push('no secret file', files('environment: KEY'));
  await machine.serai('compose env set KEY=second-key', deployer);
  if ((await machine.serai('git sync dev', deployer)).code !== 0)
    await machine.ok(`git accept dev ${commit}`, deployer);
  await shop.until(commit, 'released');
  assert.match(await machine.ok('compose exec -i=false web busybox env', deployer), /^TOKEN=of-the-file$/m);
  assert.equal(
    await machine.ok('compose exec -i=false web busybox cat /run/secrets/key', deployer),
    'second-key',
  );
});

test('a repository reads nothing outside itself, and builds nothing without a build node', async () => {
  const service = (keys: string): string => `services:\n  web: { image: "serai/test:1", ${keys} }`;
  symlinkSync('/etc', join(other.directory, 'link'));
  other.push('build', { 'compose.yaml': 'services:\n  web: { build: . }', Dockerfile: 'FROM scratch' });
  assert.match(await exits(1, await other.createCommand()), /serai git update -build-node=NODE other/);
  for (const text of [
    service('env_file: /etc/passwd'),
    service('volumes: ["./link:/x:ro"]'),
    service('volumes: ["../../usr/bin/env:/x:ro"]'),
    service('extends: { file: link/hosts, service: x }'),
    'include: [/etc/hosts]',
    `${service('secrets: [s]')}\nsecrets: { s: { file: link/passwd } }`,
  ]) {
    other.push('outside', { 'compose.yaml': text });
    assert.match(await exits(1, 'git sync other'), /is outside the repository/, text);
  }
  assert.match(await machine.ok('job status -namespace=other'), /No running jobs/);
});
