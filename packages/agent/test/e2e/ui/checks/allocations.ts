// SPDX-License-Identifier: MPL-2.0
// Browser checks of the allocation pages.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import {
  assertAccessible,
  open,
  type PageVisit,
  type UiCheck,
  type UiFixture,
  visit,
  visitPages,
} from '../fixture.ts';

interface Found {
  readonly ID: string;
  readonly ClientStatus: string;
}

async function allocationsOf({ agent, admin }: UiFixture, job: string): Promise<readonly Found[]> {
  const response = await fetch(`http://${agent.address}:4646/v1/job/${job}/allocations`, {
    headers: { 'x-nomad-token': admin },
  });
  return (await response.json()) as readonly Found[];
}

/** Waits for a running allocation of the job and returns its ID. */
const runningOf = (stage: UiFixture, job: string): Promise<string> =>
  eventually(`${job} runs`, waitTimeoutMs, async () => {
    const found = await allocationsOf(stage, job);
    return found.find(({ ClientStatus }) => ClientStatus === 'running')?.ID;
  });

const lists: readonly PageVisit[] = [
  ['allocations?job=web', 'web.main[0]'],
  ['services', 'shop', 'list of services'],
  ['deployments', 'shop/checkout'],
  ['evaluations?job=search', 'job submitted'],
];

/** Browser checks of the region-wide lists, and of an allocation's logs, files and terminal. */
export const allocationChecks: readonly UiCheck[] = [
  {
    name: 'lists over the whole region show what is there, and an evaluation why it placed nothing',
    run: async (stage) => {
      await using opened = await open(stage, '');
      const { page } = opened;
      await visitPages(page, lists);
      await page
        .getByRole('row', { name: /job submitted/ })
        .locator('.row-link')
        .click();
      await page.getByText('main could not be placed').waitFor();
      await assertAccessible(page, 'an evaluation');
    },
  },
  {
    name: 'all logs of a job come in one list, where lines are found and left out',
    run: async (stage) => {
      await runningOf(stage, 'web');
      await using opened = await open(stage, 'logs?job=web&namespace=default');
      const { page } = opened;
      const log = page.getByRole('log');
      await log.getByText('GET / 200').first().waitFor();
      await page.getByLabel('Find in logs').fill('GET');
      await page.getByRole('log', { name: 'Log search' }).locator('mark').first().waitFor();
      await assertAccessible(page, 'logs');
      // Text between slashes may be a path.
      await page.getByLabel('Find in logs').fill('/GET/');
      await page.getByText('No matching lines').waitFor();
      assert.equal(await page.getByLabel('Matching lines').inputValue(), 'all');
      await page.getByLabel('Find in logs').fill('GET');
      await page.getByLabel('Matching lines').selectOption('without');
      await page.getByText('No matching lines').waitFor();
      assert.match(page.url(), /find=GET.*lines=without/);
    },
  },
  {
    name: 'an allocation shows its use, files and a terminal, and is replaced',
    run: async (stage) => {
      const id = await runningOf(stage, 'web');
      await using opened = await open(stage, `allocations/${id}`);
      const { page } = opened;
      await page.getByRole('img', { name: /^Memory: [\d.]+ [KM]iB/ }).waitFor();
      await page.getByText('of 16 MiB reserved').waitFor();
      await assertAccessible(page, 'an allocation');

      await visit(page, `allocations/${id}/files`);
      for (const name of ['alloc/', 'logs/', 'server.stdout.0'])
        await page.getByRole('link', { name, exact: true }).click();
      await page.locator('pre').getByText('GET / 200').waitFor();

      await visit(page, `allocations/${id}/terminal`);
      const terminal = page.locator('.xterm-rows');
      await terminal.getByText(/[#$]/).first().waitFor();
      await page.keyboard.type('echo $((40 + 2))0\n');
      await terminal.getByText('420', { exact: true }).waitFor();
      // Text without a key press, as from an emoji picker, and text composed after an arrow key.
      await page.keyboard.type('xyz');
      for (const key of ['ArrowLeft', 'ArrowLeft', 'Control+e', 'Control+u']) await page.keyboard.press(key);
      await page.keyboard.type('echo $((1');
      await page.keyboard.insertText('2');
      const devTools = await page.context().newCDPSession(page);
      await devTools.send('Input.imeSetComposition', { text: '7', selectionStart: 1, selectionEnd: 1 });
      await devTools.send('Input.insertText', { text: '7' });
      await devTools.detach();
      await terminal.getByText('echo $((127').waitFor();
      await page.keyboard.type('*3))\n');
      await terminal.getByText('381', { exact: true }).waitFor();
      await assertAccessible(page, 'a terminal');
      await page.keyboard.press('Shift+Tab');
      await page.locator('button:focus').getByText('Open').waitFor();

      // Leaving a shell that was typed into needs a confirmation.
      await Promise.all([
        page.waitForEvent('dialog').then((dialog) => dialog.accept()),
        page.getByRole('navigation', { name: 'Allocation' }).getByRole('link', { name: 'Overview' }).click(),
      ]);
      await page.getByRole('button', { name: 'Stop and replace' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Stop and replace' }).click();
      await page.getByText('Replaced by').waitFor();
    },
  },
];
