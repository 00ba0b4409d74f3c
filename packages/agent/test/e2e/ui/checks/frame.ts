// SPDX-License-Identifier: MPL-2.0
// Browser checks of the application frame.

import assert from 'node:assert/strict';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { client, startProvider } from '../../../integration/acl/oidc-provider.ts';
import { put } from '../access.ts';
import { assertAccessible, open, signedInContext, type UiCheck } from '../fixture.ts';
import { jobs, submit } from '../sample-jobs.ts';
import { api } from './tenants.ts';

/** Maximum compressed size of the first page's scripts, in bytes. */
const maxScriptBytes = 150_000;

/** Browser checks of sign-in, search, keyboard shortcuts, reverse proxies and the shared event stream. */
export const frameChecks: readonly UiCheck[] = [
  {
    name: 'whoever is not signed in is asked to, and goes on at the page that he wanted',
    run: async ({ browser, agent, admin, reader }) => {
      const context = await browser.context();
      const page = await context.newPage();
      await page.goto('/ui/jobs?state=failing');
      await page.getByRole('heading', { name: 'Sign in to Serai' }).waitFor();
      await assertAccessible(page, 'sign-in');
      await page.getByLabel('Secret ID of a token').fill('wrong');
      await page.getByRole('button', { name: 'Sign in', exact: true }).click();
      await page.getByText('This secret ID is invalid').waitFor();
      await page.getByLabel('Secret ID of a token').fill(` ${reader}\n`);
      await page.getByRole('button', { name: 'Sign in', exact: true }).click();
      await page.getByRole('heading', { name: 'Jobs' }).waitFor();
      assert.match(page.url(), /\/ui\/jobs\?state=failing$/);
      const kept = await page.evaluate<string>(
        'JSON.stringify([document.cookie, { ...localStorage }, { ...sessionStorage }])',
      );
      assert.ok(!kept.includes(reader) && !kept.includes('serai-session'), 'scripts see no secret');
      await page.getByRole('button', { name: 'Sign out' }).click();
      await page.getByRole('heading', { name: 'Sign in to Serai' }).waitFor();

      const link = await agent.serai('ui -authenticate -show-url', { env: { NOMAD_TOKEN: admin } });
      const url = /http\S+/.exec(link.stdout)?.[0] ?? '';
      assert.match(url, /ott=/, link.stdout + link.stderr);
      await page.goto(url);
      await page.getByRole('link', { name: 'Overview' }).waitFor();
      assert.ok(!page.url().includes('ott'));
      await context.close();
    },
  },
  {
    name: 'a tab whose session has ended shows no secret and sends no more requests',
    run: async (stage) => {
      const { agent, admin } = stage;
      await agent.ok('var put -force ended password=hunter2', { env: { NOMAD_TOKEN: admin } });
      for (const end of ['deleted token', 'sign-out in another tab']) {
        const body = { Name: end, Type: 'management' };
        const token = await put<Record<string, string>>(api(stage, 'acl/token'), body, admin);
        const context = await signedInContext(stage, token['SecretID'] ?? '');
        const page = await context.newPage();
        await page.clock.install();
        await page.goto('/ui/variables/var/ended@default');
        await page.getByRole('button', { name: 'Show values' }).click();
        await page.getByText('hunter2').waitFor();
        if (end === 'deleted token')
          await agent.ok(`acl token delete ${token['AccessorID']}`, { env: { NOMAD_TOKEN: admin } });
        else {
          const other = await context.newPage();
          await other.goto('/ui/jobs');
          await other.getByRole('button', { name: 'Sign out' }).click();
        }
        await page.getByText('Your session has ended').waitFor();
        assert.ok(!(await page.content()).includes('hunter2'), end);
        const requests: string[] = [];
        page.on('request', (request) => requests.push(new URL(request.url()).pathname));
        await page.clock.runFor(120_000);
        // Requests are reported in order, so any that a timer has sent come before this one.
        await page.evaluate('fetch("/v1/status/leader").then(() => {})');
        // The sign-in form lists the auth methods once.
        const polled = requests.filter((path) => path !== '/v1/acl/auth-methods');
        assert.deepEqual(polled, ['/v1/status/leader'], end);
        await context.close();
      }
      await agent.ok('var purge ended', { env: { NOMAD_TOKEN: admin } });
    },
  },
  {
    name: 'search goes to names, ids and pages, by keys alone',
    run: async (stage) => {
      await using opened = await open(stage, '');
      const { page } = opened;
      await page.getByRole('heading', { name: /needs? attention/ }).waitFor();
      // No keystroke is lost on a slow machine. Throttling spins a core, so only the nightly run is very slow.
      const machine = await page.context().newCDPSession(page);
      await machine.send('Emulation.setCPUThrottlingRate', { rate: process.env['SERAI_TEST_FULL'] ? 20 : 4 });
      await page.keyboard.press('Control+k');
      await page.keyboard.type('checkout');
      await machine.send('Emulation.setCPUThrottlingRate', { rate: 1 });
      await page.getByRole('link', { name: /^shop\/checkout default Jobs/ }).waitFor();
      await assertAccessible(page, 'search');
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { name: 'shop/checkout' }).waitFor();
      await page.keyboard.press('g');
      await page.keyboard.press('j');
      await page.getByRole('heading', { name: 'Jobs', exact: true }).waitFor();
      // The cluster has jobs, but no Sentinel policy.
      const menu = page.getByRole('navigation', { name: 'Main navigation' });
      await menu.getByRole('link', { name: 'Usage' }).waitFor();
      await menu.locator('details a', { hasText: 'Sentinel' }).waitFor({ state: 'attached' });
      await page.keyboard.press('g');
      await page.keyboard.press('d');
      await menu.locator('[aria-current]', { hasText: 'Activity' }).waitFor();
      await page.getByRole('table', { name: 'Deployments' }).waitFor();
      await page.keyboard.press('?');
      await page.getByRole('heading', { name: 'Keyboard' }).waitFor();
      await page.keyboard.press('Escape');
    },
  },
  {
    name: 'the first page needs little script, none of other pages, and asks nothing twice',
    alone: true,
    run: async (stage) => {
      const context = await signedInContext(stage, stage.admin);
      const page = await context.newPage();
      const scripts: Promise<number>[] = [];
      const questions: string[] = [];
      page.on('request', (request) => {
        const { pathname, search } = new URL(request.url());
        if (pathname.startsWith('/v1/')) questions.push(pathname + search + (request.postData() ?? ''));
      });
      page.on('requestfinished', (request) => {
        if (request.resourceType() === 'script')
          scripts.push(request.sizes().then(({ responseBodySize }) => responseBodySize));
      });
      // An event of a sample job would rightly repeat a request.
      await page.route('**/v1/event/stream*', () => {});
      await page.goto('/ui/');
      await page.getByRole('heading', { name: /needs? attention/ }).waitFor();
      assert.deepEqual(questions, [...new Set(questions)]);
      const bytes = (await Promise.all(scripts)).reduce((sum, size) => sum + size, 0);
      assert.ok(bytes > 10_000 && bytes < maxScriptBytes, `${bytes} bytes`);
      await context.close();
    },
  },
  {
    name: 'works behind a proxy that gives it a path',
    run: async ({ agent, admin, browser }) => {
      const proxy = createServer((incoming, answer) => {
        const path = (incoming.url ?? '').replace(/^\/tools\/serai/, '');
        const { host } = incoming.headers;
        const headers = { ...incoming.headers, 'x-forwarded-host': host };
        const onward = request(
          { host: agent.address, port: 4646, method: incoming.method, path, headers },
          (response) => {
            answer.writeHead(response.statusCode ?? 502, response.headers);
            response.pipe(answer);
          },
        );
        onward.on('error', () => answer.destroy());
        incoming.pipe(onward);
      });
      await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
      const { port } = proxy.address() as AddressInfo;
      try {
        await using context = await browser.context({ origins: [`http://127.0.0.1:${port}`] });
        const page = await context.newPage();
        await page.goto('/tools/serai/ui/jobs/shop/checkout@default');
        await page.getByLabel('Secret ID of a token').fill(admin);
        await page.getByRole('button', { name: 'Sign in', exact: true }).click();
        await page.getByRole('heading', { name: 'shop/checkout' }).waitFor();
        await page.getByRole('link', { name: 'Versions' }).click();
        await page.getByText('This is the oldest stored version.').waitFor();
        assert.match(page.url(), /\/tools\/serai\/ui\/jobs\/shop\/checkout@default\/versions$/);
        assert.deepEqual(browser.errors, []);
      } finally {
        proxy.closeAllConnections();
        proxy.close();
      }
    },
  },
  {
    name: 'who has a login of the company comes in with it, and is told when it does not let him in',
    run: async ({ agent, admin, browser }, t) => {
      const origin = `http://${agent.address}:4646`;
      const redirectUri = `${origin}/ui/settings/tokens`;
      const claims = { groups: ['people'], email: 'anna@example.com' };
      const issuer = await startProvider(t, { redirectUri, claims });
      const Config = {
        OIDCDiscoveryURL: issuer,
        OIDCClientID: client.id,
        OIDCClientSecret: client.secret,
        AllowedRedirectURIs: [redirectUri],
        ClaimMappings: { email: 'email' },
        ListClaimMappings: { groups: 'groups' },
      };
      const method = { Type: 'OIDC', TokenLocality: 'local', MaxTokenTTL: '1h', Config };
      await put(`${origin}/v1/acl/auth-method`, { ...method, Name: 'company' }, admin);
      await using context = await browser.context({ origins: [origin, issuer] });
      const page = await context.newPage();
      const enter = async (): Promise<void> => {
        await page.getByRole('button', { name: 'Sign in with company' }).click();
        await page.waitForURL(/\/ui\/jobs\?state=failing$/);
      };
      // The agent doesn't respond at first.
      for (const url of ['**/v1/acl/token/self', '**/v1/acl/auth-methods'])
        await page.route(url, (route) => route.abort(), { times: 1 });
      await page.goto('/ui/jobs?state=failing');
      await enter();
      await page.getByText(/^Sign-in with company failed: \S/).waitFor();
      const rule = { AuthMethod: 'company', BindType: 'policy', BindName: 'reader' };
      await put(`${origin}/v1/acl/binding-rule`, { ...rule, Selector: '"people" in list.groups' }, admin);
      await enter();
      await page.getByRole('heading', { name: 'Jobs' }).waitFor();
      await page.getByText('mailer').waitFor();
      assert.deepEqual(browser.errors, []);
    },
  },
  {
    name: 'tabs of one browser share one stream of events, and all of them show what changes',
    beside: true,
    run: async (stage) => {
      const context = await signedInContext(stage, stage.admin);
      let streams = 0;
      context.on('request', (request) => {
        if (request.url().includes('/v1/event/stream')) streams += 1;
      });
      const tabs = [await context.newPage(), await context.newPage(), await context.newPage()];
      for (const tab of tabs) {
        await tab.goto('/ui/jobs?search=shared');
        await tab.getByText('Live', { exact: true }).waitFor();
      }
      assert.equal(streams, 1);
      const text = (jobs['import'] ?? '').replace('"import"', '"shared"');
      await submit(stage.agent, text, stage.admin);
      for (const tab of tabs) await tab.getByRole('link', { name: 'shared' }).waitFor();
      // When the tab that reads the stream closes, another takes over.
      await tabs[0]?.close();
      await submit(stage.agent, text.replace('"shared"', '"shared-too"'), stage.admin);
      for (const tab of tabs.slice(1)) await tab.getByRole('link', { name: 'shared-too' }).waitFor();
      assert.equal(streams, 2);
      await context.close();
    },
  },
];
