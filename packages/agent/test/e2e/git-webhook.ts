// SPDX-License-Identifier: MPL-2.0
// A Git source's webhook through the ingress, and its commits in the web UI. Runs inside the test sandbox.
// With UI_PICTURES=DIRECTORY, it saves screenshots.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { systemClock } from '#base';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { serveGit } from './stage/git-server.ts';
import { GitShop, gitLogin } from './stage/git-shop.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { desktop, hasBrowser, phone, TestBrowser } from './ui/browser.ts';
import { assertAccessible, signedInContext } from './ui/fixture.ts';

const machine = await ComposeMachine.start({ isDefault: true });
const server = await serveGit(machine.directory, { host: '127.0.0.1', login: gitLogin });
after(async () => {
  server.close();
  await machine.stop();
});

const host = 'hooks.dev.test';
const service = 'image: "serai/test:1", init: true, deploy: { update_config: { monitor: 1s } }';
const compose = (
  name = 'dev.test',
  more = `  worker: { ${service}, command: sleep 999 }`,
): string => `services:
  web: { ${service}, command: busybox httpd -f -p 80 -h /site, volumes: ["./site:/site:ro"], labels: [
    traefik.enable=true, "traefik.http.routers.web.rule=Host(\`${name}\`)", traefik.http.routers.web.entrypoints=web,
    traefik.http.services.web.loadbalancer.server.port=80] }
${more}`;
const env = await machine.deployer('dev');
const shop = new GitShop(machine, 'dev');
let secret = '';
let ca = '';

const payload = '{"ref":"refs/heads/evil","after":"0000000","repository":{"clone_url":"file:///nowhere"}}';
const signed = (key = secret, body = payload): Record<string, string> => ({
  'x-hub-signature-256': `sha256=${createHmac('sha256', key).update(body).digest('hex')}`,
});

/** Sends a request to the ingress as a forge does, and returns its status and body. */
function deliver(
  headers = signed(),
  { path = '/v1/git/hook/dev', body = payload, method = 'POST' } = {},
): Promise<string> {
  const options = { host: machine.address, servername: host, ca, path, method, agent: false };
  return new Promise((resolve, reject) => {
    request({ ...options, headers: { host, ...headers } }, (response) =>
      resolve(text(response).then((read) => `${response.statusCode} ${read}`.trim())),
    )
      .on('error', reject)
      .end(method === 'POST' ? body : undefined);
  });
}
const secretIn = (output: string): string => /whsec_\S+/.exec(output)?.[0] ?? assert.fail(output);

test('a webhook needs a host that the operator names, and shows its secret once', async () => {
  await machine.ok('ingress reserve -namespace=dev dev.test');
  shop.push('one', { 'compose.yaml': compose(), 'site/index.html': 'one' });
  await machine.ok((await shop.createCommand()).replace('-interval=5s', '-interval=24h'));
  assert.match((await machine.serai('git update -webhook dev')).stderr, /-webhook-host/);
  assert.match((await machine.serai('ingress configure -webhook-host=dev.test')).stderr, /publishes it/);
  await machine.ok(`ingress configure -webhook-host=${host}`);
  assert.match((await machine.serai('git update -webhook dev', { env })).stderr, /Permission\s+denied/);

  const before = await shop.source();
  secret = secretIn(await machine.ok('git update -webhook dev'));
  const WebhookURL = `https://${host}/v1/git/hook/dev`;
  assert.deepEqual(await shop.source(env), { ...before, Webhook: true, WebhookURL });
  assert.doesNotMatch(await machine.ok('git update -webhook -interval=23h dev'), /whsec_/);
  assert.throws(() => execFileSync('grep', ['-rqFD', 'skip', secret, join(machine.directory, 'data')]), {
    status: 1,
  });
  await eventually('the published webhook', waitTimeoutMs, async () => {
    ca = await machine.ok('ingress ca');
    assert.equal(await deliver(), '200');
    return true;
  });
});

test('only the secret starts a sync, and a denial does not tell whether the source exists', async (t) => {
  // This waits for the sync that the last webhook has started.
  await machine.ok('git sync dev');
  const commit = shop.push('two', { 'site/index.html': 'two' });
  const denied = await deliver(signed(), { path: '/v1/git/hook/unknown' });
  assert.match(denied, /^401 /);
  const wrong = [{}, signed(''), signed('wrong'), signed(secret, '{}'), { 'x-gitlab-token': 'wrong' }];
  for (const headers of [...wrong, { 'x-nomad-token': env['NOMAD_TOKEN'] ?? '' }])
    assert.equal(await deliver(headers), denied);
  assert.notEqual((await shop.source()).FetchedCommit, commit);

  const startMs = systemClock.monotonicMs();
  assert.equal(await deliver({ 'x-gitlab-token': secret }), '200');
  t.diagnostic(`answered in ${Math.round(systemClock.monotonicMs() - startMs)} ms`);
  await shop.serves('two');
  t.diagnostic(`live in ${Math.round(systemClock.monotonicMs() - startMs)} ms`);
  await shop.until(commit, 'released');
});

test('the host serves nothing else, and no large body', async () => {
  const token = { 'x-nomad-token': env['NOMAD_TOKEN'] ?? '' };
  for (const path of [
    '/ui/',
    '/v1/jobs',
    '/v1/git/sources',
    '/v1/git/hook/../sources',
    '/v1/git/hook/..%2Fsources',
  ])
    assert.match(await deliver(token, { path, method: 'GET' }), /^40[04] /, path);
  const length = { 'content-length': String(1024 * 1024 + 1) };
  assert.match(await deliver({ ...signed(), ...length }, { body: '' }), /^413 /);
  const body = 'x'.repeat(1024 * 1024);
  assert.equal(await deliver(signed(secret, body), { body }), '200');
});

test("a tenant can't publish the host below its own domain, and a webhook doesn't retry that commit", async () => {
  const commit = shop.push('<img src=x> takeover', { 'compose.yaml': compose(host) });
  assert.equal(await deliver(), '200');
  const failed = await shop.until(commit, 'failed');
  assert.match(failed.Reason, /is the address of Git webhooks/);
  assert.equal(await deliver(), '200');
  await systemClock.sleep(2_000);
  assert.deepEqual((await shop.source()).Commits?.[0], failed);
});

test("the app's page follows the commits", {
  skip: skipUnlessNightly() || (!hasBrowser && 'Chromium is missing'),
}, async () => {
  await using browser = await TestBrowser.start('https://127.0.0.1:4649');
  const pages = [];
  for (const dark of [false, true]) {
    const page = await (await signedInContext({ browser }, env['NOMAD_TOKEN'] ?? '', { dark })).newPage();
    await page.goto('/ui/apps/shop@dev');
    await page.getByText('<img src=x> takeover').waitFor();
    pages.push(page);
  }
  const commit = shop.push('Remove the worker', { 'compose.yaml': compose('dev.test', '') });
  await deliver();
  for (const [at, page] of pages.entries()) {
    const commits = page.locator('section', { has: page.getByRole('heading', { name: 'Commits' }) });
    await commits.getByText(`serai git accept dev ${commit.slice(0, 12)}`).waitFor({ timeout: 8_000 });
    await commits.getByText('Build log').last().click();
    await commits.getByRole('link', { name: 'Release 2' }).waitFor();
    assert.equal(await commits.locator('img').count(), 0);
    await assertAccessible(page, 'commits');
    for (const view of [phone, desktop]) {
      await page.setViewportSize(view);
      assert.equal(await page.evaluate('document.documentElement.scrollWidth > innerWidth'), false);
      const directory = process.env['UI_PICTURES'];
      if (directory) await commits.screenshot({ path: join(directory, `commits-${at}-${view.width}.png`) });
    }
    await page.goto('/ui/git-sources');
    await page
      .getByRole('row', { name: /shop .*Blocked/ })
      .getByRole('link', { name: 'shop' })
      .waitFor();
  }
  assert.deepEqual(browser.errors, []);
});

test('a rotation changes only the secret, and a webhook that is off denies it', async () => {
  const before = await shop.source();
  const old = secret;
  secret = secretIn(await machine.ok('git update -rotate-webhook dev'));
  assert.deepEqual(await shop.source(), before);
  assert.match(await deliver(signed(old)), /^401 /);
  assert.equal(await deliver(), '200');
  await machine.ok('git update -webhook=false dev');
  assert.match(await deliver(), /^401 /);
});

test('a flood is rate limited, and its denials are audited in few lines', async () => {
  const statuses: string[] = [];
  while (!statuses.includes('429') && statuses.length < 600) {
    const round = Array.from({ length: 10 }, (_, at) =>
      deliver({}, { path: `/v1/git/hook/x${statuses.length + at}` }),
    );
    statuses.push(...(await Promise.all(round)).map((each) => each.slice(0, 3)));
  }
  assert.deepEqual(new Set(statuses), new Set(['401', '429']));
  const log = await machine.ok('audit search -limit=500');
  const lines = log.split('\n').filter((line) => line.includes('git-source.hook'));
  assert.ok(lines.length > 0 && lines.length <= 25, log);
  assert.ok(!log.includes(secret));
});
