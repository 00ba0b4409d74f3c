// SPDX-License-Identifier: MPL-2.0
// Browser checks of the job pages.

import assert from 'node:assert/strict';
import type { Dialog, Page, Route } from 'playwright-core';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import {
  assertAccessible,
  open,
  type PageVisit,
  replaceText,
  type UiCheck,
  type UiFixture,
  visit,
  visitPages,
} from '../fixture.ts';
import { jobs, submit } from '../sample-jobs.ts';
import { read } from './tenants.ts';

/** The current month may have no launch left. */
const nextMonth = new Date(Date.now() + 31 * 86_400_000).toISOString().slice(0, 7);

const stops: readonly PageVisit[] = [
  ['', /need attention/, 'overview'],
  ['jobs', /8 jobs/, 'list'],
  ['jobs/search@default', /Any of these changes would allow placement/, 'job'],
  ['jobs/mailer@default/allocations', /exit code 3/],
  ['jobs/web@default/versions', 'This is the oldest stored version.'],
  ['jobs/web@default/deployments', 'Description'],
  ['jobs/web@default/definition', 'As submitted'],
  ['jobs/nightly-backup@default/launches', 'Next launches'],
  [`jobs/calendar?month=${nextMonth}`, /nightly-backup/, 'calendar'],
  ['jobs/resize-image@default/dispatch', 'width'],
  ['jobs/run', 'Start with an example'],
  ['design', 'Statistics and charts', 'all parts of the design'],
  ['nowhere', 'Page not found'],
];

const jobOf = (stage: UiFixture, id: string) =>
  read<{ Version: number; Stop: boolean; TaskGroups: { Count: number }[] }>(stage, `job/${id}`);

const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();
/** Clicks a button in the open dialog. */
const confirm = (page: Page, name: string): Promise<void> =>
  page.getByRole('dialog').getByRole('button', { name, exact: true }).click();

/** Runs the action `sum`, which waits for a line of input, and tries every way to repeat or interrupt it. */
async function assertActionRunsOnce(page: Page): Promise<void> {
  const questions: string[] = [];
  const decline = (dialog: Dialog): void => {
    questions.push(dialog.message());
    void dialog.dismiss();
  };
  page.on('dialog', decline);
  try {
    await page.getByRole('button', { name: 'Run sum' }).dblclick({ delay: 100 });
    await page.getByText('total 42').first().waitFor();
    assert.deepEqual(questions, [], 'the second click is ignored');
    const url = page.url();
    await press(page, 'Open');
    await page.getByRole('link', { name: 'Logs', exact: true }).click();
    await Promise.all([page.waitForEvent('dialog'), page.evaluate('history.back()')]);
    await page.waitForURL(url);
    assert.deepEqual(
      questions,
      Array(3).fill('Action sum is still running in task t. Stop it and continue?'),
    );
    await page.locator('.xterm-helper-textarea').press('Enter');
    await page.getByText('runs 1').first().waitFor();
    await page.getByText('The command exited.').waitFor();
    await page.getByRole('link', { name: 'Logs', exact: true }).click();
    await page.waitForURL(/\/logs$/);
  } finally {
    page.off('dialog', decline);
  }
}

/** Browser checks of the job pages' content, accessibility and actions. */
export const jobChecks: readonly UiCheck[] = [
  {
    name: 'pages of jobs show what is there, and can be read by everybody',
    alone: true,
    run: async (stage) => {
      await using opened = await open(stage, '');
      await visitPages(opened.page, stops);
    },
  },
  {
    name: 'a job is written, fixed at the line that is wrong, planned and run; lists show it by themselves',
    run: async (stage) => {
      await using list = await open(stage, 'jobs?search=fresh');
      await list.page.getByText('No jobs match this filter').waitFor();
      await using opened = await open(stage, 'jobs/run');
      const { page } = opened;
      const good =
        'job "fresh" {\n  group "a" {\n    count = 2\n    update {\n      min_healthy_time = "100ms"\n    }\n    task "t" {\n      driver = "raw_exec"\n      config {\n        command = "/bin/sleep"\n        args = ["600"]\n      }\n    }\n  }\n}\n';
      const more = '# more of it\n'.repeat(200);
      await replaceText(page.getByLabel('Job file'), good.replace('count = 2', 'count =') + more);
      await press(page, 'Plan');
      await page.getByRole('button', { name: /^3:/ }).waitFor();
      await page.locator('.cm-line.cm-wrong').getByText('count =').waitFor();
      await replaceText(page.getByLabel('Job file'), good);
      await press(page, 'Plan');
      await page.getByText('2 to create').waitFor();
      await assertAccessible(page, 'a plan');
      await press(page, 'Run');
      await page.getByRole('heading', { name: 'fresh' }).waitFor();
      await list.page.getByRole('link', { name: 'fresh' }).waitFor();
    },
  },
  {
    name: 'scale, revert, stop and start say what they hit, and do it',
    run: async (stage) => {
      await using opened = await open(stage, 'jobs/fresh@default');
      const { page } = opened;
      // A job can't be scaled during a deployment.
      await page.getByText('healthy', { exact: true }).waitFor();
      await press(page, 'Scale');
      await page.getByLabel('New count').fill('3');
      await page.getByText('There is capacity for 1 more.').waitFor();
      await assertAccessible(page, 'a dialog');
      await confirm(page, 'Scale');
      await page.getByText('Scaled “a” to 3').waitFor();
      assert.equal((await jobOf(stage, 'fresh')).TaskGroups[0]?.Count, 3);

      await page.getByRole('link', { name: 'Edit', exact: true }).click();
      await page.getByText('“a” was scaled to 3, but this file was submitted with a count of 2').waitFor();
      await page.goBack();

      await page.getByRole('link', { name: 'Versions' }).click();
      await page.getByText('Count 2 → 3').waitFor();
      // During a deployment, the header has this button too.
      await page.getByRole('button', { name: 'Roll back', exact: true }).last().click();
      await page.getByText('This creates version 2.').waitFor();
      await confirm(page, 'Roll back to v0');
      await page.getByText(/^Version 2, submitted/).waitFor();
      assert.equal((await jobOf(stage, 'fresh')).TaskGroups[0]?.Count, 2);

      await press(page, 'Stop');
      await page
        .getByRole('dialog')
        .getByText(/on 1 node/)
        .waitFor();
      await confirm(page, 'Stop job');
      await press(page, 'Start');
      await page.getByText('Starting fresh').waitFor();
      assert.equal((await jobOf(stage, 'fresh')).Stop, false);

      await press(page, 'Stop');
      await page.getByLabel('Also purge the job').check();
      await page.getByLabel(/Type “fresh”/).fill('fresh');
      await confirm(page, 'Stop and purge');
      await page.getByText('This job does not exist').waitFor();
      await visit(page, 'changes');
      await page.getByText('fresh default purged').waitFor();
    },
  },
  {
    name: 'jobs are dispatched with their values, and launched before their time',
    run: async (stage) => {
      await using opened = await open(stage, 'jobs/resize-image@default');
      const { page } = opened;
      await page.getByRole('link', { name: 'Dispatch' }).click();
      await page.getByLabel('width').fill('<b>640</b>');
      await press(page, 'Dispatch');
      await page.getByRole('heading', { name: /resize-image\/dispatch-/ }).waitFor();
      await visit(page, 'jobs/nightly-backup@default/launches');
      await press(page, 'Launch now');
      await page.getByRole('link', { name: /^periodic-/ }).waitFor();
    },
  },
  {
    name: 'a restart goes from one allocation to the next',
    beside: true,
    run: async (stage) => {
      await using opened = await open(stage, 'jobs/shop/checkout@default');
      const { page } = opened;
      await press(page, 'Restart');
      await page.getByText('2 allocations will restart in place').waitFor();
      await confirm(page, 'Restart');
      await page.getByText('shop/checkout was restarted').waitFor({ timeout: waitTimeoutMs });
      await press(page, 'Restart');
      await page.getByText('2 allocations will restart in place').waitFor();
      // The first restart waits until the dialog is closed.
      const closed = Promise.withResolvers<void>();
      await page.route(/\/v1\/job\/.*\/restart/, (route) => closed.promise.then(() => route.continue()));
      await confirm(page, 'Restart');
      await page.getByText('0 of 2 restarted').waitFor();
      await page.keyboard.press('Escape');
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      closed.resolve();
      await page.unrouteAll({ behavior: 'wait' });
      await page
        .getByText(/restart of shop\/checkout .* was canceled. 1 allocation was not restarted/)
        .waitFor();
    },
  },
  {
    name: 'a system job that matches no node says so',
    run: async (stage) => {
      const text = (jobs['metrics'] ?? '').replace(
        'job "metrics" {',
        'job "astray" {\n datacenters = ["none"]',
      );
      await submit(stage.agent, text, stage.admin);
      await using opened = await open(stage, 'jobs/astray@default');
      await opened.page.getByText('No node can run this job').waitFor();
      await fetch(`http://${stage.agent.address}:4646/v1/job/astray?purge=true`, {
        method: 'DELETE',
        headers: { 'x-nomad-token': stage.admin },
      });
    },
  },
  {
    name: 'a new version shows its canary and waits until somebody promotes it',
    beside: true,
    run: async (stage) => {
      const update = 'update {\n canary = 1\n min_healthy_time = "100ms"\n}';
      const action =
        'action "sum" {\n command = "/bin/sh"\n args = ["-c", "echo >> $NOMAD_TASK_DIR/runs; echo total $((40 + 2)); read line; echo runs $(wc -l < $NOMAD_TASK_DIR/runs)"]\n}';
      const text = (seconds: number): string =>
        `job "canary" {\n group "a" {\n ${update}\n task "t" {\n ${action}\n driver = "raw_exec"\n config {\n command = "/bin/sleep"\n args = ["${seconds}"]\n }\n }\n }\n}`;
      await submit(stage.agent, text(600), stage.admin);
      await using opened = await open(stage, 'jobs/canary@default');
      const { page } = opened;
      await page.getByText('healthy', { exact: true }).waitFor();
      await submit(stage.agent, text(601), stage.admin);
      await page.getByText(/1 of 1 canary placed/).waitFor();
      await press(page, 'Promote');
      await page.getByText(/1 canary is healthy/).waitFor();
      // The open dialog must not move on to a version that is submitted meanwhile.
      await submit(stage.agent, text(602), stage.admin);
      await page.getByText('Version 2 is being deployed').waitFor();
      const dialog = page.getByRole('dialog');
      await dialog.getByText(/Promote version 1 of/).waitFor();
      await dialog.locator('.notice').getByText('This changed after you opened the dialog').waitFor();
      assert.ok(await dialog.getByRole('button', { name: 'Promote' }).isDisabled());
      await confirm(page, 'Cancel');
      await press(page, 'Promote');
      await dialog.getByText(/Promote version 2 of/).waitFor();
      await page.getByText(/1 canary is healthy/).waitFor();
      await confirm(page, 'Promote');
      await page.getByText('Canaries promoted').waitFor();
      const targets = page.getByRole('table', { name: 'Actions' }).getByRole('link');
      const allocs = await read<{ ID: string; JobVersion: number }[]>(stage, 'job/canary/allocations');
      const promoted = allocs.find(({ JobVersion }) => JobVersion === 2)?.ID.slice(0, 8);
      await eventually(
        'only the promoted allocation',
        waitTimeoutMs,
        async () => (await targets.allTextContents()).join() === promoted || undefined,
      );
      await targets.click();
      await assertActionRunsOnce(page);
    },
  },
  {
    name: 'two people who edit the same job do not undo each other',
    run: async (stage) => {
      await using opened = await open(stage, 'jobs/web@default/edit');
      const { page } = opened;
      const field = page.getByLabel('Job file');
      const text = jobs['web'] ?? '';
      await field.getByText('while true').waitFor();
      await replaceText(field, text.replace('memory = 16', 'memory = 20'));
      await press(page, 'Plan');
      await page.getByText('MemoryMB').waitFor();
      // Holding back the page's refresh shows that Run and Plan detect the change by themselves.
      const held: Route[] = [];
      await page.route(/\/v1\/job\/web\?/, (route) => void held.push(route));
      await submit(stage.agent, text.replace('count = 3', 'count = 2'), stage.admin);
      await press(page, 'Run');
      await page.getByText('Someone else changed this job').waitFor();
      await press(page, 'Plan');
      const notice = page.locator('.notice').getByText('This job changed after you started editing');
      await notice.waitFor();
      await page.getByRole('button', { name: 'Run', exact: true, disabled: true }).waitFor();
      await Promise.all(held.map((route) => route.continue()));
      await page.unrouteAll();
      await press(page, 'Keep my file');
      await press(page, 'Plan');
      await page.getByRole('button', { name: 'Run', exact: true, disabled: false }).waitFor();
      assert.equal(await notice.count(), 0);
      await press(page, 'Discard changes');
      await field.getByText('count = 2').waitFor();
      assert.equal((await jobOf(stage, 'web')).Version, 1);
    },
  },
];
