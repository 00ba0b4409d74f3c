// SPDX-License-Identifier: MPL-2.0
// An end-to-end user journey through the web UI.

import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';
import { open, replaceText, type UiCheck, type UiFixture } from '../fixture.ts';

/** A way to operate the page: keyboard or mouse. */
interface InputDevice {
  /** Activates a link or button. */
  readonly use: (page: Page, name: string) => Promise<void>;
  readonly write: (page: Page, field: string, text: string) => Promise<void>;
  readonly goHome: (page: Page) => Promise<void>;
}

const thing = (page: Page, name: string): Locator =>
  page
    .getByRole('link', { name, exact: true })
    .or(page.getByRole('button', { name, exact: true }))
    .first();

const byMouse: InputDevice = {
  use: (page, name) => thing(page, name).click(),
  write: (page, field, text) => replaceText(page.getByLabel(field), text),
  goHome: (page) => thing(page, 'Overview').click(),
};

/** Maximum number of Tab presses to reach an element. */
const mostSteps = 80;

/** Presses Tab or Shift-Tab until the target has the focus. */
async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  // Resolve the locator once: finding an element by its role takes longer than a key press.
  let handle = await target.elementHandle();
  for (let step = 0; step < mostSteps; step++) {
    const key = await handle.evaluate((element) => {
      const { activeElement: now } = (globalThis as unknown as { document: { activeElement: Node } })
        .document;
      if (now === element) return '';
      if (!(element as unknown as Node).isConnected) return undefined;
      return (now.compareDocumentPosition(element) & 2) !== 0 ? 'Shift+Tab' : 'Tab';
    });
    if (key === '') return;
    if (key === undefined) handle = await target.elementHandle();
    else await page.keyboard.press(key);
  }
  assert.fail(`Tab does not come to ${target}`);
}

interface Node {
  readonly isConnected: boolean;
  compareDocumentPosition(other: unknown): number;
}

const byKeys: InputDevice = {
  use: async (page, name) => {
    await tabTo(page, thing(page, name));
    await page.keyboard.press('Enter');
  },
  write: async (page, field, text) => {
    await tabTo(page, page.getByLabel(field));
    await page.keyboard.press('Control+a');
    await page.keyboard.insertText(text);
  },
  goHome: async (page) => {
    await page.keyboard.press('g');
    await page.keyboard.press('h');
  },
};

/** A job whose deployment fails as soon as one allocation is unhealthy. */
const jobFile = (id: string, script: string): string => `job "${id}" {
  group "a" {
    restart {
      attempts = 0
      mode     = "fail"
    }
    reschedule {
      attempts  = 0
      unlimited = false
    }
    update {
      min_healthy_time  = "2s"
      progress_deadline = "0s"
    }
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "${script}"]
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}
`;

async function breakAndFix(stage: UiFixture, id: string, { use, write, goHome }: InputDevice): Promise<void> {
  await using opened = await open(stage, 'jobs');
  const { page } = opened;
  const submit = async (script: string): Promise<void> => {
    await write(page, 'Job file', jobFile(id, script));
    await use(page, 'Plan');
    await use(page, 'Run');
    await page.getByRole('heading', { name: id, exact: true }).waitFor();
  };
  const isHealthy = (): Promise<void> => page.getByText('healthy', { exact: true }).waitFor();
  await use(page, 'Run a job');
  await submit('exec sleep 600');
  await isHealthy();
  await use(page, 'Edit');
  await submit('exit 3');

  await goHome(page);
  const trouble = `Deployment of ${id} version 1 failed`;
  await page
    .getByRole('listitem')
    .filter({ hasText: trouble })
    .getByText(/exit code 3/)
    .waitFor();
  await use(page, trouble);
  await page.getByRole('alert').getByText(trouble).waitFor();
  await use(page, 'Roll back');
  await page.getByRole('dialog').getByText('exec sleep 600').first().waitFor();
  await use(page, 'Roll back to v0');
  await page.getByText(`Rolling back ${id} to version 0`).waitFor();
  await isHealthy();
}

/** Browser checks that submit a job, break it, find it on the overview page and roll it back, by keyboard and by mouse. */
export const journeyChecks: readonly UiCheck[] = [
  {
    name: 'by keys alone a job is submitted, broken, found on the first page, understood and fixed',
    beside: true,
    run: (stage) => breakAndFix(stage, 'keys', byKeys),
  },
  {
    name: 'the same by mouse',
    beside: true,
    run: (stage) => breakAndFix(stage, 'mouse', byMouse),
  },
];
