// SPDX-License-Identifier: MPL-2.0
// Runs the tutorial's commands for `git push` and the guide's recipe for previews, on a project that needs no build.
// Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { appTutorial } from './machines/stage/tutorial.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { serveGit } from './stage/git-server.ts';
import { GitShop, gitLogin } from './stage/git-shop.ts';
import { root } from './stage/program.ts';

const compose = `services:
  web:
    image: serai/test:1
    init: true
    command: busybox httpd -f -p 80 -h /site
    volumes: ["./site:/site:ro"]
    environment: { PASSWORD: "\${DB_PASSWORD:?}" }
    deploy: { update_config: { monitor: 1s } }
    labels:
      - traefik.enable=true
      - traefik.http.routers.web.rule=Host(\`\${DOMAIN:?}\`)
      - traefik.http.routers.web.entrypoints=web
      - traefik.http.services.web.loadbalancer.server.port=80`;

async function followTutorial(machine: ComposeMachine, shop: GitShop): Promise<void> {
  const options = { cwd: shop.directory };
  copyFileSync(join(root, 'examples/shop/git-policy.hcl'), join(shop.directory, 'git-policy.hcl'));
  shop.push('one', { 'compose.yaml': compose, 'site/index.html': 'one', '.gitignore': '.env' });
  writeFileSync(join(shop.directory, '.env'), 'DOMAIN=default.test\nDB_PASSWORD=production\n');
  await machine.ok('compose up', options);
  shop.push('two', { 'site/index.html': 'two' });
  const password = machine.file('password', gitLogin.slice(3));
  const repository = `-url=http://127.0.0.1:8418/default/shop.git -username=ci -password-file=${password}`;
  for (const { command } of appTutorial.steps.filter(({ section }) => section === 'Deploy with git push'))
    await machine.ok(command.replace('serai ', '').replace(/-url=\S+/, repository), options);
  await shop.serves('two');
}

async function followPreviewRecipe(machine: ComposeMachine, shop: GitShop): Promise<void> {
  const guide = readFileSync(join(root, 'docs/guides/compose.md'), 'utf8');
  const recipe = guide.split('\n## ').find((each) => each.startsWith('Deploy previews')) ?? assert.fail();
  const [policy = '', setup = '', pipeline = ''] = recipe
    .matchAll(/```\w.*\n([^`]+)\n```/g)
    .map(([, text]) => text);
  machine.file('previews.hcl', policy);
  let printed = '';
  for (const line of setup.split('\n')) printed = await machine.ok(line.replace('serai ', ''));
  const NOMAD_TOKEN = /Secret ID += (\S+)/.exec(printed)?.[1] ?? assert.fail(printed);
  const [up = '', down = ''] = pipeline.replaceAll('$PR', '7').split('\n');
  const [assignment = '', command = ''] = up.split(' serai ');
  const env = { NOMAD_TOKEN, DB_PASSWORD: 'preview' };
  const options = { cwd: shop.directory, env: { ...env, DOMAIN: assignment.replace('DOMAIN=', '') } };
  writeFileSync(join(shop.directory, '.env'), '');
  assert.match(await machine.ok(command, options), /7\.preview\.example\.com/);
  for (const line of ['compose up', 'var get nomad/jobs/shop'])
    assert.match((await machine.serai(line, options)).stderr, /Permission\s+denied/i, line);
  await machine.ok(down.replace('serai ', ''), { cwd: shop.directory, env });
  assert.doesNotMatch(await machine.ok('job status -namespace=previews'), /shop-7/);
}

test('the documented commands for git push and previews work', { skip: skipUnlessNightly() }, async (t) => {
  const machine = await ComposeMachine.start({ isDefault: true });
  const server = await serveGit(machine.directory, { host: '127.0.0.1', login: gitLogin });
  t.after(async () => {
    server.close();
    await machine.stop();
  });
  const shop = new GitShop(machine, 'default');
  await followTutorial(machine, shop);
  await followPreviewRecipe(machine, shop);
});
