// SPDX-License-Identifier: MPL-2.0
// Browser checks of the cluster and security pages.

import assert from 'node:assert/strict';
import type { Response } from 'playwright-core';
import { Stage } from '../../stage/stage.ts';
import { startBuiltInCaCluster } from '../built-in-ca-cluster.ts';
import {
  assertAccessible,
  open,
  type PageVisit,
  replaceText,
  signedInContext,
  type UiCheck,
  visit,
  visitPages,
} from '../fixture.ts';

const stops: readonly PageVisit[] = [
  ['clients', /Memory allocated/, 'picture of nodes'],
  ['clients?view=list', 'Datacenter'],
  ['clients?view=list&state=draining', 'No nodes match this filter'],
  ['servers', 'Gossip keys', 'servers'],
  ['certificates', 'This cluster has no built-in CA'],
  ['machines/join', 'Join tokens require the built-in CA'],
  ['changes', /web/, 'changes'],
  ['security', /\d+ security findings?/, 'posture'],
  ['security', /serai acl token rotate [0-9a-f-]{36}/],
  ['access-control', 'reader'],
  ['access-control/roles', 'New role'],
  ['access-control/policies', 'reader'],
  ['access-control/who', 'Check'],
  ['access-control/sessions', 'this session'],
  ['variables', 'New variable'],
  ['audit', 'Why was this denied?', 'audit log'],
];

const nodeViews = [
  ['Attributes', 'kernel.name'],
  ['Metadata', /Jobs can select nodes by/],
  ['Events', /registered/i],
] as const;

/** Browser checks of the node, server, access control, variable and audit pages. */
export const clusterChecks: readonly UiCheck[] = [
  {
    name: 'pages of nodes, servers and security show what is there, and can be read by everybody',
    run: async (stage) => {
      await using opened = await open(stage, 'clients');
      await opened.page.getByRole('heading', { level: 1 }).waitFor();
      await visitPages(opened.page, stops);
    },
  },
  {
    name: 'the page of servers tells gossip keys apart, and does not have them',
    beside: true,
    run: async (stage) => {
      await using opened = await open(stage, '');
      const { page } = opened;
      const answers: Promise<string>[] = [];
      const record = (response: Response): void => {
        if (response.url().includes('/keyring/')) answers.push(response.text());
      };
      page.on('response', record);
      await visit(page, 'servers');
      await page.getByText('primary', { exact: true }).waitFor();
      const ring = await stage.agent.ok('operator gossip keyring list', {
        env: { NOMAD_TOKEN: stage.admin },
      });
      const [key = ''] = /\S{40,}=/.exec(ring) ?? [];
      assert.notEqual(key, '', ring);
      page.off('response', record);
      assert.ok(answers.length > 0);
      for (const answer of await Promise.all(answers)) assert.ok(!answer.includes(key.slice(0, 6)));
    },
  },
  {
    name: 'a node is opened from the picture by keys, shows what a drain would hit, and takes nothing when told so',
    run: async (stage) => {
      await using opened = await open(stage, 'clients');
      const { page } = opened;
      await page.locator('canvas').focus();
      await page.keyboard.press('ArrowRight');
      await page.keyboard.press('Enter');
      await page.getByRole('button', { name: 'Drain', exact: true }).click();
      await page
        .getByRole('dialog')
        .getByText(/can’t be placed on another node/)
        .waitFor();
      await page.keyboard.press('Escape');
      await page.getByRole('button', { name: 'Mark ineligible' }).click();
      await page.getByRole('button', { name: 'Mark eligible' }).click();
      await page.getByRole('button', { name: 'Mark ineligible' }).waitFor();
      for (const [view, text] of nodeViews) {
        await page.getByRole('link', { name: view, exact: true }).click();
        await page.getByText(text).first().waitFor();
      }
    },
  },
  {
    name: 'a policy says what it allows while it is written, and its token may do just that',
    run: async (stage) => {
      await using opened = await open(stage, 'access-control/new-policy');
      const { page } = opened;
      await page.getByLabel('Name').fill('night-shift');
      await page.getByRole('button', { name: 'submit-job on namespace default' }).click();
      await page.getByText('denied', { exact: true }).waitFor();
      await assertAccessible(page, 'new policy');
      const rules = page.getByRole('textbox', { name: 'Rules' });
      await replaceText(rules, 'namespace "default" {\n  policy = "write"\n}\n');
      await page.getByText('allowed', { exact: true }).waitFor();
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByRole('heading', { name: 'night-shift' }).waitFor();
    },
  },
  {
    name: 'values of a variable come when they are asked for, and the audit log says who did',
    run: async (stage) => {
      await using opened = await open(stage, 'variables/new');
      const { page } = opened;
      const fill = (name: string | RegExp, text: string): Promise<void> =>
        page.getByRole('textbox', { name, exact: true }).fill(text);
      await fill(/^Path/, 'nomad/jobs/web');
      await fill('Name', 'password');
      await fill('Value', 'swordfish\nsecond line');
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByRole('heading', { name: 'nomad/jobs/web' }).waitFor();
      await page.reload();
      await page.getByText('Values are hidden').waitFor();
      assert.ok(!(await page.content()).includes('swordfish'));
      await page.getByRole('button', { name: 'Show values' }).click();
      assert.equal(await page.getByText('swordfish').textContent(), 'swordfish\nsecond line');
      await visit(page, 'audit?show=secrets');
      await page.getByText('nomad/jobs/web').filter({ visible: true }).first().waitFor();
    },
  },
  {
    name: 'a cluster with its own CA shows who has a certificate, and brings in a new machine by one command',
    beside: true,
    run: async ({ browser }, t) => {
      await using own = await startBuiltInCaCluster(new Stage(t));
      await using context = await browser.context({ origins: [new URL(own.link).origin] });
      const page = await context.newPage();
      await page.goto(new URL('/ui/', own.link).href);
      await page.getByRole('heading', { name: 'Sign in to Serai' }).waitFor();
      await page.goto(own.link);
      const menu = page.getByRole('navigation', { name: 'Main navigation' });
      await menu.getByRole('link', { name: 'Overview' }).waitFor();
      assert.ok((await menu.locator('a:visible, summary').count()) <= 12, "a new cluster's menu is short");
      await menu.getByText('More').click();
      await menu.getByRole('link', { name: 'Certificates' }).click();
      await page.getByRole('row', { name: /server valid/ }).waitFor();
      await assertAccessible(page, 'certificates');
      await visit(page, 'machines/join');
      await page.getByRole('button', { name: 'Create a join token' }).click();
      await page.getByText(/^serai join \S+@127\.\S+$/).waitFor();
      await page.getByText('1 use left').waitFor();
      await page.getByText('Server', { exact: true }).click();
      await page.getByText(/^serai join /).waitFor({ state: 'detached' });
      await assertAccessible(page, 'a new machine');
      await page.getByRole('button', { name: 'Delete' }).click();
      await page.getByText('No active join tokens.').waitFor();
      assert.deepEqual(browser.errors, []);
    },
  },
  {
    name: 'a read-only token is told what it lacks, and is not offered what would be denied',
    run: async (stage) => {
      const context = await signedInContext(stage, stage.reader);
      const page = await context.newPage();
      await page.goto('/ui/access-control');
      await page.getByText('Permission denied').first().waitFor();
      await visit(page, 'clients');
      await page.getByText(/Memory allocated/).waitFor();
      assert.equal(await page.getByText('Add a machine').count(), 0);
      await visit(page, 'jobs/web@default');
      const stop = page.getByTitle(/^Requires submit-job/);
      await stop.first().waitFor();
      await stop.getByText('Stop').click({ force: true });
      assert.equal(await page.getByRole('dialog').count(), 0);
      await context.close();
    },
  },
];
