// SPDX-License-Identifier: MPL-2.0
// Tests the pages of apps and operations as an invited deployer and viewer. Runs inside the test sandbox.
// With UI_PICTURES=DIRECTORY, it saves screenshots.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { desktop, hasBrowser, phone, type TestBrowser } from './ui/browser.ts';
import { assertAccessible, replaceText, signedInContext, visit } from './ui/fixture.ts';
import { startTunneledBrowser } from './ui/tunneled-browser.ts';

const compose = (migration: string): string => `name: shop
services:
  migrate: { image: "serai/test:1", init: true, command: [sh, -c, "${migration}"] }
  db: { image: "serai/test:1", init: true, restart: always, command: sleep 999, volumes: ["data:/data"], deploy: { update_config: { monitor: 1s } } }
  web:
    image: serai/test:1
    init: true
    restart: always
    command: busybox httpd -f -h /tmp
    mem_limit: 200m
    deploy: { update_config: { monitor: 1s, parallelism: 2 } }
    environment: { TOKEN: swordfish, URL: "db://u:swordfish@db" }
    depends_on: { migrate: { condition: service_completed_successfully } }
    labels:
      - traefik.enable=true
      - traefik.http.routers.web.rule=Host(\`shop.test\`)
      - traefik.http.routers.web.entrypoints=web
      - traefik.http.services.web.loadbalancer.server.port=80
volumes: { data: }
`;

async function review(page: Page, name: string): Promise<void> {
  const directory = process.env['UI_PICTURES'];
  for (const view of [phone, desktop]) {
    await page.setViewportSize(view);
    if (directory) await page.screenshot({ path: join(directory, `${name}-${view.width}.png`) });
    assert.equal(
      await page.evaluate('document.documentElement.scrollWidth > innerWidth'),
      false,
      `${name} is too wide`,
    );
  }
  await assertAccessible(page, name);
}

const statusOf = (host: string, path: string): Promise<number | undefined> =>
  new Promise((resolve, reject) => {
    const options = { host, path, headers: { host: 'shop.test' }, agent: false };
    get(options, (response) => resolve(response.resume().statusCode)).on('error', reject);
  });

const tokenOf = (context: string): string => readFileSync(join(context, 'token'), 'utf8').trim();

/** Runs the command of an invitation, and returns the environment that selects the new context. */
async function accept(
  machine: ComposeMachine,
  name: string,
  printed: string,
): Promise<{ SERAI_CONTEXT: string }> {
  const env = { SERAI_CONTEXT: join(machine.directory, name) };
  await machine.ok(/context join .*/.exec(printed)?.[0] ?? assert.fail(printed), { env });
  return env;
}

async function assertMenu(page: Page, shown: readonly string[], hidden: readonly string[]): Promise<void> {
  const entry = (path: string) => page.locator(`nav.menu a[href="/ui/${path}"]`);
  await entry('apps').waitFor();
  for (const path of hidden) await entry(path).waitFor({ state: 'detached' });
  for (const path of shown) await entry(path).waitFor({ state: 'attached' });
}

const operatorPages = ['clients', 'servers', 'kv', 'access-control', 'audit'];

async function inviteViewer(machine: ComposeMachine, browser: TestBrowser): Promise<void> {
  const pageOf = async (context: string) => (await signedInContext({ browser }, tokenOf(context))).newPage();
  const admin = await pageOf(join(machine.directory, '.config/serai'));
  await admin.goto('/ui/access-control');
  await admin.getByRole('button', { name: 'Invite', exact: true }).click();
  const dialog = admin.getByRole('dialog');
  await dialog.getByRole('textbox').fill('vera');
  await dialog.getByLabel('Namespace').selectOption('dev');
  await dialog.getByRole('button', { name: 'Create' }).click();
  const printed = await dialog.getByText('serai context join').textContent();
  const env = await accept(machine, 'vera', printed ?? '');
  await assertMenu(admin, operatorPages, []);
  assert.doesNotMatch(await machine.ok('job inspect shop', { env }), /swordfish|rotated/);
  for (const line of ['var get nomad/jobs/shop', 'job stop -detach shop', 'job status -namespace=default'])
    assert.match((await machine.serai(line, { env })).stderr, /Permission\s+denied/, line);
  const viewer = await pageOf(env.SERAI_CONTEXT);
  await viewer.goto('/ui/apps/shop@dev');
  await viewer.getByText('http://shop.test/').first().waitFor();
  await assertMenu(viewer, ['apps', 'jobs'], [...operatorPages, 'variables']);
  for (const [path, shown, hidden] of [
    ['apps', 'migrate, db, web', ['Paste a Compose file']],
    ['apps/shop@dev', 'Releases', ['Logs']],
    ['jobs', 'Launches', ['Deploy an app', 'Run a job']],
    ['jobs/shop@dev', 'Restart', ['Edit', 'Logs', 'Terminal']],
    ['storage', 'CSI volumes', ['CSI plugins', 'Host volumes in node configuration']],
  ] as const) {
    const text = (page: typeof viewer, name: string) =>
      page.getByRole('main').getByText(name, { exact: true }).first();
    await Promise.all([admin.goto(`/ui/${path}`), viewer.goto(`/ui/${path}`)]);
    await text(viewer, shown).waitFor();
    for (const name of hidden) {
      await text(admin, name).waitFor();
      await text(viewer, name).waitFor({ state: 'detached' });
    }
  }
}

test("a deployer's app in the web UI", { skip: !hasBrowser && 'Chromium is missing' }, async (t) => {
  const machine = await ComposeMachine.start({ isDefault: true });
  t.after(() => machine.stop());
  await machine.ok('namespace apply dev');
  await machine.ok('ingress reserve -namespace=dev shop.test');
  const env = await accept(machine, 'dev', await machine.ok('context invite -deployer=dev dev'));
  const tenant = { cwd: join(machine.directory, 'shop'), env };
  mkdirSync(tenant.cwd);
  await using browser = await startTunneledBrowser(t, machine.directory);
  const page = await (await signedInContext({ browser }, tokenOf(env.SERAI_CONTEXT))).newPage();
  page.setDefaultTimeout(waitTimeoutMs);
  const main = page.getByRole('main');
  const sees = (text: string | RegExp) =>
    main
      .getByText(text)
      .first()
      .waitFor()
      .catch(async () => assert.fail(`no ${text} in:\n${await main.textContent()}`));
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const confirm = (name: string) =>
    page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
  const follow = (name: string) => main.getByRole('link', { name }).first().click();
  const token = async () =>
    /^TOKEN=(.*)$/m.exec(await machine.ok('compose exec -i=false -p shop web busybox env', tenant))?.[1];

  await t.test('a pasted file with a volume becomes a release', async () => {
    await page.goto('/ui/apps');
    await follow('Paste a Compose file');
    await replaceText(page.getByLabel('Job file'), compose('echo migrated'));
    for (const name of ['Convert to a job', 'Plan']) await press(name);
    await press('Run');
    for (const text of [/Release 1\s*Successful/, 'http://shop.test/', 'dev/shop--data', 'No backup'])
      await sees(text);
    assert.match(await machine.ok('job inspect shop', tenant), /"MemoryMaxMB": -1/);
    await visit(page, 'apps');
    await sees('migrate, db, web');
    await review(page, 'apps');
    await assertMenu(page, ['apps', 'jobs', 'variables', 'storage', 'backups'], operatorPages);
  });

  await t.test('a page appears although its script and then the session request were cut off', async () => {
    await page.goto('/ui/apps');
    await sees('migrate, db, web');
    await page.route('**/assets/app-*.js', (route) => route.abort(), { times: 1 });
    // Any denied request checks the session too, and would use up a fault that occurs only once.
    await page.route('**/v1/acl/token/self', (route) => route.abort());
    try {
      await follow('shop');
      await sees('The agent is not responding');
    } finally {
      await page.unrouteAll({ behavior: 'wait' });
    }
    await sees(/Release 1\s*Successful/);
  });

  await t.test('a viewer from the dialog sees the app, but no secret', () => inviteViewer(machine, browser));

  await t.test("a job file's namespace overrides that of the context", async () => {
    const task = 'task "t" {\ndriver = "docker"\nconfig { image = "serai/test:1" }\n}';
    const file = machine.file(
      'other.hcl',
      `job "other" {\nnamespace = "default"\ngroup "g" {\n${task}\n}\n}`,
    );
    assert.match((await machine.serai(`job run -detach ${file}`, tenant)).stderr, /Permission\s+denied/);
  });

  await t.test('a failed release has its commit and its own logs, and is not offered', async () => {
    machine.file('shop/compose.yaml', compose('echo no such column; exit 1'));
    const git =
      'git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a && git rev-parse HEAD';
    const commit = execFileSync('sh', ['-c', git], { cwd: tenant.cwd, encoding: 'utf8' });
    assert.equal((await machine.serai('compose up', tenant)).code, 1);
    await visit(page, 'jobs/shop@dev/versions');
    const failed = main.getByRole('listitem').filter({ hasText: 'failed' });
    await failed.getByText('migrate: new command').waitFor();
    assert.equal(await failed.getByRole('button', { name: 'Roll back' }).count(), 0);
    await follow('Open the app');
    await sees(new RegExp(`Release 2\\s*Failed.* by dev \\(invitation \\w+\\)\\s*${commit.slice(0, 8)}`));
    await review(page, 'app');
    await failed.getByRole('link', { name: 'Logs' }).click();
    await sees(/no such column\s*$/);
    assert.equal(await main.getByText(/migrated\b/).count(), 0);
    await review(page, 'logs');
    await visit(page, 'apps/shop@dev');
    await follow('Logs of shop');
    await sees(/no such column\s*$/);
  });

  await t.test('a hidden value is edited and outlasts a rollback, and a service is scaled', async () => {
    await visit(page, 'apps/shop@dev/environment');
    await sees('TOKEN');
    assert.doesNotMatch(await page.content(), /swordfish/);
    await press('Show values');
    await sees('swordfish');
    await press('Show each service');
    await main.getByRole('button', { name: 'Edit web__TOKEN' }).waitFor();
    await press('Show by name');
    await press('Edit TOKEN');
    await page.getByLabel('New value').fill('rotated');
    await confirm('Save and roll out');
    await page.getByRole('dialog').getByText('is also in URL: set them together').waitFor();
    await page.getByLabel('Change in the same rollout').selectOption('URL');
    await page.getByLabel('URL', { exact: true }).fill('db://u:rotated@db');
    await confirm('Save and roll out');
    await sees(/Live\s*edited in the cluster/);
    await review(page, 'environment');
    assert.equal(await token(), 'rotated');
    await follow('Releases');
    await sees(/web: TOKEN.* URL changed/);
    assert.equal(await main.getByRole('button', { name: 'Roll back' }).count(), 0);
    machine.file('shop/compose.yaml', compose('echo again'));
    await machine.ok('compose up', tenant);
    await sees(/Release 4\s*Successful/);
    await press('Roll back to release 1');
    await page.locator('dialog [type=submit][aria-disabled=false]:focus').waitFor();
    await page.keyboard.press('Enter');
    await sees(/Release 5\s*Successful/);
    await review(page, 'releases');
    await follow('Overview');
    await press('Scale web');
    await page.getByLabel('Replicas').fill('2');
    await confirm('Scale');
    await sees('2 of 2 ready');
    assert.equal(await token(), 'rotated');
  });

  await t.test(
    'errors behind a passing check are shown, and a service has a shell and restarts',
    async () => {
      await visit(page, 'apps/shop@dev');
      await main.getByRole('img', { name: /^Memory of web/ }).waitFor();
      await sees('of 200 MiB limit');
      assert.match(await machine.ok('top shop', tenant), /^web\/web .* 128 MiB .* 200 MiB$/m);
      assert.match(await machine.ok('top -by=alloc', tenant), /shop\.web\[0\] .* 128 MiB .* 200 MiB$/m);
      await press('Shell in web');
      await page.locator('.xterm-rows').getByText(/[#$]/).first().waitFor();
      // A restart keeps the script, and empties /dev/shm.
      const script = '#!/bin/sh\\n[ -e /dev/shm/a ] && echo Status: 500 No || echo Status: 202 Yes; echo\\n';
      await page.keyboard.type(
        `cd /tmp; echo >/dev/shm/a; busybox mkdir cgi-bin; printf '${script}' >cgi-bin/a; busybox chmod +x cgi-bin/a; exit\n`,
      );
      await main.getByRole('button', { name: 'Open a new terminal' }).waitFor();
      // Only one of the two instances fails, so the route keeps serving.
      const statuses = async () =>
        [await statusOf(machine.address, '/cgi-bin/a'), await statusOf(machine.address, '/cgi-bin/a')]
          .sort()
          .join();
      for (let count = 0; count < 5; count++) assert.equal(await statuses(), '404,500');
      await visit(page, 'apps/shop@dev');
      await sees('Requests to service web of shop are failing');
      assert.match((await machine.serai('compose ps', tenant)).stderr, /web is degraded: 100% .* 5xx/);
      await main.getByRole('img', { name: /^Errors \(5xx\): 5,/ }).waitFor();
      await main.locator('header').getByText('Degraded').waitFor();
      assert.equal(await main.getByRole('row', { name: /^web Healthy/ }).count(), 0);
      await review(page, 'errors');
      await press('Restart web');
      await confirm('Restart');
      await eventually(
        'the restart',
        waitTimeoutMs,
        async () => (await statuses()) === '202,404' || undefined,
      );
    },
  );

  await t.test('a migration outlasts a stop, and its operation is followed and canceled', async () => {
    machine.file('shop/compose.yaml', compose('sleep 999'));
    await machine.ok('compose up -wait=false', tenant);
    await visit(page, 'apps/shop@dev');
    await sees('Running: release of project shop by dev');
    await follow('Follow');
    await sees('migrate: running');
    assert.match((await machine.serai('job stop -detach shop', tenant)).stderr, /serai operation cancel/);
    await review(page, 'operation');
    await press('Cancel operation');
    await confirm('Cancel operation');
    await sees('The previous release is serving');
    await follow('Operations');
    await sees('Scaling of project shop');
    await review(page, 'operations');
  });

  await t.test("a value that a colleague sets meanwhile isn't overwritten", async () => {
    await visit(page, 'apps/shop@dev/environment');
    await press('Edit URL');
    await page.getByLabel('New value').fill('mine');
    await machine.ok('compose env set URL=theirs', tenant);
    await page.getByRole('dialog').getByText('This changed after you opened the dialog').waitFor();
    assert.ok(await page.getByRole('button', { name: 'Save and roll out' }).isDisabled());
    await press('Cancel');
  });

  await t.test("the job list is readable, and another namespace's app is not", async () => {
    await visit(page, 'jobs');
    await main.getByRole('table').getByText('shop').waitFor();
    await visit(page, 'apps/shop@default');
    await sees('Permission denied');
  });
  assert.deepEqual(browser.errors, []);
});
