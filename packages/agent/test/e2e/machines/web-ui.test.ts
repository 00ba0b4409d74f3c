// SPDX-License-Identifier: MPL-2.0
// The web UI on three servers, with a real registry and an ACME CA: a deployer's everyday jobs, checked from outside.
// With UI_PICTURES=DIRECTORY, it saves screenshots.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { systemClock } from '#base';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { waitTimeoutMs } from '../stage/program.ts';
import { desktop, hasBrowser, phone, TestBrowser } from '../ui/browser.ts';
import { fill, press } from '../ui/checks/tenants.ts';
import { signedInContext, visit } from '../ui/fixture.ts';
import { curlOn, startOn, writeCertificate } from './stage/ingress.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds } from './stage/mesh.ts';
import { machinesGuide, skipWithoutTutorialMachines, TutorialMachines } from './stage/tutorial.ts';
import { startDocker } from './stage/tutorial-docker.ts';

const skip =
  skipUnlessNightly() ||
  (!hasBrowser && 'Chromium is missing') ||
  skipWithoutTutorialMachines('dockerd', 'docker-registry');
const host = 'shop.example.com';
const registry = 'registry.test:5000';
const image = `${registry}/shop:1`;

/** Serves `$GREETING` at `/`, and an error at `/cgi-bin/broken`. `/cgi-bin/crash` ends it. */
const app = [
  'cd /tmp; printf %s "$GREETING" >index.html; busybox mkdir -p cgi-bin',
  `printf '#!/bin/sh\\necho Status: 500 No; echo\\n' >cgi-bin/broken`,
  `printf '#!/bin/sh\\necho; (busybox sleep 1; busybox killall busybox) >/dev/null 2>&1 &\\n' >cgi-bin/crash`,
  'busybox chmod +x cgi-bin/*; trap exit TERM; busybox httpd -f -p 80 & wait; exit 1',
].join('; ');

/** Starts Docker on all machines, and pushes the app's image to a registry with TLS on the laptop. */
async function pushImage(t: TestContext, machines: TutorialMachines): Promise<void> {
  const { visitor, nodes } = machines;
  const { cert: certificate, key, ca } = await writeCertificate(visitor, 'registry.test');
  const config = {
    version: '0.1',
    storage: { inmemory: {} },
    http: { addr: ':5000', tls: { certificate, key } },
  };
  writeFileSync(join(visitor.home, 'registry.yml'), JSON.stringify(config));
  startOn(visitor, ['docker-registry', 'serve', join(visitor.home, 'registry.yml')]);
  for (const { name, home } of [visitor, ...nodes]) {
    appendFileSync(join(home, 'hosts'), `${visitor.address} registry.test\n`);
    const certs = `/etc/docker/certs.d/${registry}`;
    await machines.shell(
      `mount -t tmpfs docker /etc/docker; mkdir -p ${certs}; cp ${ca} ${certs}/ca.crt`,
      name,
    );
  }
  const changes = [`CMD ${JSON.stringify(['sh', '-c', app])}`];
  await startDocker(t, machines, [{ name: 'shop:1', programs: [], files: [], changes }]);
  await machines.shell(`docker tag shop:1 ${image}; docker push ${image}`, 'laptop');
}

/** Makes a server's UI port reachable for the browser. Returns its origin. */
async function relay(t: TestContext, server: MachineUser): Promise<string> {
  const socket = join(server.home, 'ui.sock');
  startOn(server, ['socat', `UNIX-LISTEN:${socket},fork`, 'TCP:127.0.0.1:4649']);
  const listener = createServer((near) => {
    const far = connect(socket);
    near.on('error', () => {}).on('close', () => far.destroy());
    far.on('error', () => {}).on('close', () => near.destroy());
    near.pipe(far).pipe(near);
  }).listen(0, '127.0.0.1');
  t.after(() => listener.close());
  await once(listener, 'listening');
  return `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

/** Checks that a page fits a phone, and saves its screenshots. */
async function review(page: Page, name: string): Promise<void> {
  const directory = process.env['UI_PICTURES'];
  for (const [view, colorScheme] of [
    [phone, 'light'],
    [desktop, 'dark'],
    [desktop, 'light'],
  ] as const) {
    await page.setViewportSize(view);
    await page.emulateMedia({ colorScheme });
    if (directory)
      await page.screenshot({ path: join(directory, `${name}-${view.width}-${colorScheme}.png`) });
    assert.equal(await page.evaluate('document.documentElement.scrollWidth > innerWidth'), false, name);
  }
}

const sees = (page: Page, text: string | RegExp): Promise<void> =>
  page
    .getByText(text)
    .first()
    .waitFor()
    .catch(async () => assert.fail(`no ${text} in:\n${await page.locator('body').textContent()}`));
const confirm = (page: Page, name: string): Promise<void> => press(page.getByRole('dialog'), name);

/** The cluster, and a page each for a deployer and an administrator. */
interface Scene {
  readonly machines: TutorialMachines;
  readonly page: Page;
  readonly admin: Page;
  /** Runs the CLI as the deployer, and returns both streams. */
  readonly cli: (line: string) => Promise<string>;
  /** Requests a path of the site from a node, and returns the body and the status. */
  readonly get: (path: string, node?: MachineUser) => Promise<string>;
}

const untilServes = ({ get }: Scene, expected: string | RegExp): Promise<true> =>
  holds(`the site responds with ${expected}`, async () => assert.match(await get('/'), new RegExp(expected)));

async function scale({ page }: Scene, count: number): Promise<void> {
  await press(page, 'Scale app');
  await page.getByLabel('Replicas').fill(String(count));
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

async function deploy(scene: Scene): Promise<void> {
  const { page, admin, cli } = scene;
  const submit = async (fields: Readonly<Record<string, string>>): Promise<void> => {
    await visit(page, 'deploy');
    for (const [name, value] of Object.entries({ Image: image, ...fields })) await fill(page, name, value);
    await review(page, 'deploy');
    await press(page, 'Deploy');
    await sees(page, /Release 1\s*Successful/);
  };
  await submit({ Name: 'files', 'Volume path': '/data' });
  await sees(page, 'dev/files--data');
  await submit({
    Name: 'shop',
    'Host name': host,
    'Secret name': 'GREETING',
    'Secret value': `it's $5 "off"`,
  });
  // The client trusts only Pebble's root.
  await untilServes(scene, /^it's \$5 "off" 200$/);
  assert.match(await cli('compose ls'), /files.*\n.*shop/);
  await visit(admin, 'services/ingress');
  await admin
    .getByRole('row', { name: new RegExp(`${host}.*valid.*ACME`) })
    .first()
    .waitFor();
  await scale(scene, 3);
  await sees(page, '3 of 3 ready');
}

async function chartErrors({ machines, page, cli, get }: Scene): Promise<void> {
  for (const node of machines.nodes) {
    await holds(`${node.name} serves`, async () => assert.match(await get('/', node), / 200$/));
    for (let count = 0; count < 30; count++) await get('/', node);
  }
  for (const node of machines.nodes)
    for (let count = 0; count < 12; count++) assert.match(await get('/cgi-bin/broken', node), /500$/);
  await page.mouse.move(5, 5);
  await page.getByRole('img', { name: /^Errors \(5xx\): 36,/ }).waitFor();
  await sees(page, /^Degraded$/);
  // A failing route would be reported after ten seconds.
  await systemClock.sleep(12_000);
  assert.match(await cli('compose ps -p shop'), /app is degraded: \d+% /);
  await review(page, 'errors');
}

async function undoEdit(scene: Scene): Promise<void> {
  const { page } = scene;
  await visit(page, 'apps/shop@dev/environment');
  await press(page, 'Edit GREETING');
  await page.getByLabel('New value').fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Reset GREETING' }).waitFor();
  await review(page, 'environment');
  await visit(page, 'apps/shop@dev');
  await press(page, 'Undo release 2');
  await untilServes(scene, /^wrong 200$/);
  await review(page, 'undo');
  await confirm(page, 'Undo');
  await sees(page, /Release 3\s*Successful/);
  await untilServes(scene, /"off" 200$/);
}

async function countRestarts(scene: Scene): Promise<void> {
  const { page, cli, get } = scene;
  await get('/cgi-bin/crash');
  const counted = async (): Promise<void> => assert.match(await cli('top'), /^shop .*% +1 /m);
  await holds('the restart is counted', counted);
  await scale(scene, 0);
  await untilServes(scene, /503$/);
  await page.locator('main header').getByText('Down').waitFor();
  await sees(page, `no instance serves https://${host}`);
  await review(page, 'zero');
  await scale(scene, 3);
  await sees(page, '3 of 3 ready');
  await counted();
  await visit(page, 'usage');
  await page.getByRole('row', { name: /^shop .* 1$/ }).waitFor();
}

async function startAgain(scene: Scene): Promise<void> {
  const { page, cli } = scene;
  const start = async (): Promise<void> => {
    await visit(page, 'apps/shop@dev');
    await page.locator('main header').getByText('Stopped').waitFor();
    assert.equal(await page.getByRole('button', { name: 'Restart app' }).count(), 0);
    await review(page, 'stopped');
    await press(page, 'Start');
    await sees(page, '3 of 3 ready');
    await untilServes(scene, / 200$/);
  };
  const failUnseen = async (): Promise<void> => {
    const body = JSON.stringify({ Action: 'restart' });
    await cli(`operator api -X PUT '/v1/project/shop/control?namespace=dev' <<'END'\n${body}\nEND\n`);
    await sees(page, 'failed while nobody was following it');
  };
  await cli('compose stop -p shop');
  await start();

  await visit(page, '');
  await cli('compose down -p shop');
  await failUnseen();
  await review(page, 'issue');
  await press(page, 'Dismiss');
  await page.getByText('failed while nobody').waitFor({ state: 'detached' });
  await failUnseen();
  await start();
  await holds('the issue ends', async () => assert.doesNotMatch(await cli('attention'), /nobody/));
}

async function previewDrain({ machines, admin }: Scene): Promise<void> {
  const [files] = JSON.parse(await machines.shell('serai job allocs -namespace=dev -json files'));
  await visit(admin, `clients/${files.NodeID}`);
  await press(admin, 'Drain');
  const printed = await machines.shell(`serai node drain -enable ${files.NodeID} 2>&1 || true`);
  await sees(admin, /job files \(dev\), group app: .*/.exec(printed)?.[0] ?? assert.fail(printed));
  await sees(admin, '-move-volumes');
  const impact = await machines.shell(`serai operator impact -action=drain -node=${files.NodeID}`);
  const moves = impact.match(/ moves to /g)?.length ?? 0;
  if (moves > 0) await sees(admin, new RegExp(`${moves} allocations? will migrate`));
  await review(admin, 'drain');
  await confirm(admin, 'Cancel');
}

async function stayIdle({ page }: Scene): Promise<void> {
  await visit(page, 'apps/shop@dev');
  await sees(page, '3 of 3 ready');
  await systemClock.sleep(60_000);
  const urls: string[] = [];
  const note = (request: { url(): string }): void => void urls.push(request.url());
  page.on('request', note);
  await systemClock.sleep(60_000);
  page.off('request', note);
  assert.ok(urls.length <= 12, urls.join('\n'));
}

async function loseServers(scene: Scene): Promise<void> {
  const { machines, page, admin } = scene;
  await machines.shell('kill -9 $(head -n 1 /var/lib/serai/serai.pid)');
  await sees(page, /not responding|Reconnecting/i);
  await review(page, 'offline');
  await machines.shell('serai up');
  await page
    .getByText(/not responding|Reconnecting/i)
    .first()
    .waitFor({ state: 'detached' });

  // The leader, unless the browser talks to it.
  const leader = await machines.shell('serai operator api /v1/status/leader </dev/null');
  const others = machines.nodes.slice(1);
  const lost = others.find(({ address }) => leader.includes(`${address}:`)) ?? others[0] ?? assert.fail();
  await visit(admin, 'servers');
  await sees(admin, 'All servers are healthy');
  await lost.machine.off();
  await sees(admin, 'A server needs attention');
  await holds('the servers have a leader', () => machines.shell('serai node status'));
  await scale(scene, 4);
  await sees(page, '4 of 4 ready');
  await untilServes(scene, / 200$/);
}

test('the web UI on three machines', { skip, timeout: 1_800_000 }, async (t) => {
  const machines = await TutorialMachines.boot(t, { hasBackupTarget: false });
  const { nodes, visitor, pebble } = machines;
  const shell = machines.shell.bind(machines);
  const [first = assert.fail()] = nodes;
  await pushImage(t, machines);
  for (const step of machinesGuide.steps)
    if (step.section === 'Set up machines by hand' && !step.machines.includes('laptop'))
      await machines.follow(step);
  await shell(`serai ingress configure ${pebble.options.join(' ')} -email=ops@example.com`);
  await shell(`serai namespace apply dev; serai ingress reserve -namespace=dev ${host}`);
  const invitation = await shell('serai context invite -deployer=dev dev');
  await shell(/serai context join .*/.exec(invitation)?.[0] ?? assert.fail(invitation), 'laptop');

  await using browser = await TestBrowser.start(await relay(t, first));
  const pageOn = async (machine: string): Promise<Page> => {
    const token = await shell('cat .config/serai/token', machine);
    const page = await (await signedInContext({ browser }, token.trim())).newPage();
    page.setDefaultTimeout(2 * waitTimeoutMs);
    await page.goto('/ui/');
    await page.locator('nav.menu').waitFor();
    return page;
  };
  const scene: Scene = {
    machines,
    page: await pageOn('laptop'),
    admin: await pageOn('m1'),
    cli: (line) => shell(`exec 2>&1; set +e; serai ${line}\ntrue`, 'laptop'),
    get: (path, { address } = first) =>
      curlOn(visitor, [
        '--cacert',
        pebble.root,
        '--connect-to',
        `::${address}:`,
        '-w',
        ' %{http_code}',
        `https://${host}${path}`,
      ]),
  };
  for (const [name, step] of [
    ['the form deploys apps from the registry, with a volume, a secret and a certificate', deploy],
    ['the charts add up all ingress nodes, and one broken page only degrades the app', chartErrors],
    ['an environment change is undone', undoEdit],
    ['scaling to zero is an outage, and restarts outlast their instances', countRestarts],
    ['a stopped app starts, and an issue is dismissed or ends with its cause', startAgain],
    ['the drain preview is that of the CLI', previewDrain],
    ['an idle tab makes few requests', stayIdle],
    ['a session outlasts the loss of its own server, and of another', loseServers],
  ] as const) {
    let hasPassed = false;
    await t.test(name, async () => {
      await step(scene);
      hasPassed = true;
    });
    // Each step builds on the one before.
    if (!hasPassed) return;
  }
  assert.deepEqual(browser.errors, []);
});
