// SPDX-License-Identifier: MPL-2.0
// A project's secrets take effect, and a viewer can't read them. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { searchFiles, searchRoutes } from './compose-marker-search.ts';
import type { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, type RunOptions, waitTimeoutMs } from './stage/program.ts';

const compose = `
secrets: { key: { file: key.bin } }
services:
  web:
    image: serai/test:1
    init: true
    environment: [FROM_SHELL]
    secrets: [key]
    command:
      - sh
      - -c
      - |
        busybox mkdir /cgi-bin
        printf '#!/bin/sh\\necho; echo $$HTTP_X_TOKEN' >/cgi-bin/token
        busybox chmod +x /cgi-bin/token
        exec busybox httpd -f -h /
    healthcheck: { test: "echo logged in with '-p\${CHECK_PASSWORD}'", interval: 1s }
    deploy: { update_config: { monitor: 100ms } }
    labels:
      traefik.enable: "true"
      traefik.http.routers.web.rule: Host(\`guarded.test\`)
      traefik.http.routers.web.entrypoints: web
      traefik.http.routers.web.middlewares: login,token
      traefik.http.middlewares.login.basicauth.users: \${USERS}
      traefik.http.middlewares.token.headers.customrequestheaders.X-Token: Bearer \${API_TOKEN}
      traefik.http.services.web.loadbalancer.server.port: "80"
  tool:
    build: .
    profiles: [tools]
    environment: [FROM_FILE]
`;

/** The hash is from `openssl passwd -apr1 -salt HUSHhash example`. */
const dotEnv = `
USERS='admin:$apr1$HUSHhash$W0VfxKkSME3lRHmNpgl2v1'
API_TOKEN=HUSHtoken
CHECK_PASSWORD=HUSH&check
`;

const envFiles = '-env-file=.env -env-file=more.env';

/** Returns the status and body of the page that prints the request header. */
const page = ({ address: host }: ComposeMachine, auth: string): Promise<string> =>
  new Promise((resolve, reject) => {
    get({ host, auth, path: '/cgi-bin/token', headers: { host: 'guarded.test' }, agent: false }, (response) =>
      resolve(text(response).then((body) => `${response.statusCode} ${body.trim()}`)),
    ).on('error', reject);
  });

/** Releases the project `guarded` with the deployer's environment `env`, and reads it as a viewer of its namespace. */
export async function checkSecrets(
  t: TestContext,
  machine: ComposeMachine,
  env: Record<string, string>,
): Promise<void> {
  const namespace = env['NOMAD_NAMESPACE'];
  await machine.ok(`ingress reserve -namespace=${namespace} guarded.test`);
  await machine.ok(`context invite -viewer=${namespace} viewer`);
  const { stdout } = await machine.serai(`acl token create -policy=serai-viewer-${namespace} -json`);
  const viewer = { env: { ...env, NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID } };
  const read = async (path: string, expected: RegExp): Promise<string> => {
    const body = await machine.ok(
      `operator api /v1/${path}${path.includes('?') ? '&' : '?'}namespace=${namespace}`,
      viewer,
    );
    assert.match(body, expected);
    assert.doesNotMatch(body, /HUSH/);
    return body;
  };

  const cwd = join(machine.directory, 'guarded');
  mkdirSync(cwd);
  machine.file('guarded/compose.yaml', compose);
  machine.file('guarded/.env', dotEnv);
  machine.file('guarded/more.env', 'FROM_FILE=HUSHfile');
  machine.file('guarded/Dockerfile', 'FROM serai/test:1\nARG BUILT\nENV BUILT=$BUILT\n');
  writeFileSync(join(cwd, 'key.bin'), '\0HUSHkey');
  await machine.ok(`compose up ${envFiles}`, { cwd, env: { ...env, FROM_SHELL: 'HUSHshell' } });

  await t.test('in the labels of a route', async () => {
    await eventually('the route', waitTimeoutMs, async () => {
      assert.equal(await page(machine, 'admin:example'), '200 Bearer HUSHtoken');
      return true;
    });
    assert.match(await page(machine, 'admin:wrong'), /^401/);
    for (const path of ['services', 'job/guarded', 'job/guarded/submission?version=0'])
      await read(path, /basicauth\.users/);
    await read('project/guarded', /guarded\.test/);
    assert.match((await machine.serai('var get nomad/jobs/guarded', viewer)).stderr, /403/);
  });

  await t.test("in a health check's output", async () => {
    const id = (await machine.ok('compose ps -q', { cwd, env })).trim();
    const checks = await machine.ok(`alloc checks ${id}`, viewer);
    assert.match(checks, /logged in with -p\[redacted\]/);
    assert.doesNotMatch(checks, /HUSH/);
  });

  await t.test('in the variables of a run', async () => {
    const deployer = { cwd, env: { ...env, ADMIN_PASSWORD: 'HUSH "run"' } };
    assert.match(
      await machine.ok('compose run -e ADMIN_PASSWORD web busybox env', deployer),
      /^ADMIN_PASSWORD=HUSH "run"$/m,
    );
    const [run] = JSON.parse(await read('jobs?prefix=guarded/run', /guarded/)) as [{ ID: string }];
    await read(`job/${encodeURIComponent(run.ID)}`, /ADMIN_PASSWORD/);
  });

  await t.test('after a rotation', () => checkRotation(machine, { cwd, env }, viewer));
  await t.test('an empty file does not erase it unasked', async () => {
    for (const content of ['', '\n']) {
      writeFileSync(join(cwd, 'key.bin'), content);
      const { code, stderr } = await machine.serai(`compose up ${envFiles}`, { cwd, env });
      writeFileSync(join(cwd, 'key.bin'), '\0HUSHkey');
      assert.match(stderr, /key: is empty here/);
      assert.equal(code, 1);
    }
  });
  await t.test('in a binary secret', { skip: skipUnlessNightly() }, async () => {
    await machine.ok('compose env set key', { cwd, env, input: '\0HUSHnew\n' });
    assert.match(await machine.ok('compose exec web cat /run/secrets/key', { cwd, env }), /^\0HUSHnew\n/);
  });
  await t.test('in other flags', { skip: skipUnlessNightly() }, () => useFlags(machine, { cwd, env }));
  await t.test('in any route', () => searchRoutes(machine, viewer));
  await t.test('in any file', () => searchFiles(machine, viewer));
}

/** Passes a marker through the remaining flags that take values from the environment, for the searches that follow. */
async function useFlags(machine: ComposeMachine, { cwd, env }: RunOptions): Promise<void> {
  const shell = { ...env, FROM_SHELL: 'HUSHshell', BUILT: 'HUSHbuild', PASSED: 'HUSHexec' };
  const compose = (line: string): Promise<string> =>
    machine.ok(`compose ${line}`, { ...(cwd && { cwd }), env: shell });

  assert.match(await compose(`exec ${envFiles} -e PASSED web busybox env`), /^PASSED=HUSHexec$/m);
  await compose(`build ${envFiles} -build-arg=BUILT tool`);
  const seen = await compose(`run ${envFiles} tool busybox env`);
  for (const line of [/^BUILT=HUSHbuild$/m, /^FROM_FILE=HUSHfile$/m]) assert.match(seen, line);
}

async function checkRotation(
  machine: ComposeMachine,
  deployer: RunOptions,
  viewer: RunOptions,
): Promise<void> {
  const sends = (token: string): Promise<unknown> =>
    eventually(
      token,
      waitTimeoutMs,
      async () => (await page(machine, 'admin:example')) === `200 Bearer ${token}`,
    );

  assert.doesNotMatch(
    await machine.ok('compose env set API_TOKEN', { ...deployer, input: 'HUSHnew\n' }),
    /HUSH/,
  );
  await sends('HUSHnew');
  assert.match(
    await machine.ok('compose -p guarded env list', viewer),
    /^API_TOKEN +web +live +true\nCHECK_PASSWORD +web +live +false\nFROM_SHELL .*\nUSERS +web +live +false$/m,
  );
  assert.match((await machine.serai('compose -p guarded env set API_TOKEN=x', viewer)).stderr, /403/);
  for (const words of ['get API_TOKEN', 'export']) {
    const { stdout, stderr } = await machine.serai(`compose -p guarded env ${words}`, viewer);
    assert.deepEqual([stdout, /403/.test(stderr)], ['', true]);
  }
  assert.equal((await machine.serai('compose env get API_TOKEN', deployer)).stdout, 'HUSHnew');
  assert.match(await machine.ok('compose env export', deployer), /^CHECK_PASSWORD='HUSH&check'$/m);

  // Neither the shell nor a file has the values now.
  machine.file('guarded/.env', '');
  machine.file('guarded/more.env', '');
  assert.match(await machine.ok(`compose up ${envFiles}`, deployer), /Nothing has changed/);
  assert.match(
    await machine.ok(`compose run ${envFiles} -build web busybox env`, deployer),
    /^FROM_SHELL=HUSHshell$/m,
  );
  machine.file('guarded/more.env', 'FROM_FILE=HUSHfile');

  await machine.ok(
    `compose env unset -namespace=${deployer.env['NOMAD_NAMESPACE']} -p guarded API_TOKEN`,
    deployer,
  );
  machine.file('guarded/.env', dotEnv);
  await machine.ok(`compose up ${envFiles}`, deployer);
  await sends('HUSHtoken');
}
