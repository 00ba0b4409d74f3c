// SPDX-License-Identifier: MPL-2.0
// Common operator questions and the clicks that answer them. Rollback is covered in journeys.ts.

import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { open, type UiCheck, visit } from '../fixture.ts';

type Step = string | ((page: Page) => Promise<void>);

/** A select counts as a click. */
const choose =
  (label: string, value: string): Step =>
  (page) =>
    page
      .getByLabel(label, { exact: true })
      .selectOption(value)
      .then(() => {});
/** Clicks the only node on the node map. */
const firstNode: Step = (page) => page.locator('canvas').click({ position: { x: 60, y: 50 } });
const write =
  (label: string, text: string): Step =>
  (page) =>
    page.getByLabel(label).fill(text);

interface Question {
  readonly asked: string;
  /** Names of the links and buttons to click, starting at the overview page. */
  readonly steps: readonly Step[];
  readonly answer: string | RegExp;
}

const questions: readonly Question[] = [
  { asked: 'Is all well?', steps: [], answer: /^\d+ issues need attention$/ },
  {
    asked: 'Why is this job pending?',
    steps: [],
    answer: /^needs 3\.8 TiB memory, but no node has more than/,
  },
  {
    asked: 'Why did it crash at night?',
    steps: ["1 allocation of mailer failed and won't be replaced"],
    answer: 'cannot reach smtp.internal:25',
  },
  { asked: 'What changed in the last hour?', steps: [], answer: 'Changed in the last hour' },
  {
    asked: 'Can I drain this node now?',
    steps: ['Nodes', firstNode, 'Drain'],
    answer: /can’t be placed on another node/,
  },
  {
    asked: 'Is there room for 20 more of this?',
    steps: ['Jobs', 'shop/checkout', 'Scale', write('New count', '22')],
    answer: /^There is capacity for/,
  },
  {
    asked: 'Is my deployment through?',
    steps: ['Jobs', 'shop/checkout'],
    answer: /^(healthy|\d of \d healthy)$/,
  },
  {
    asked: 'What does the error say?',
    steps: ['Jobs', 'mailer'],
    answer: 'cannot reach smtp.internal:25',
  },
  {
    asked: 'Who deployed this, and what changed?',
    steps: ['Jobs', 'shop/checkout'],
    answer: /by Bootstrap Token/,
  },
  { asked: 'How do I reach it?', steps: ['Services', 'shop'], answer: /:\d{4,5}$/ },
  {
    asked: 'Which tokens can do that?',
    steps: ['Access', 'Who can?', write('Who can do this?', 'node.drain'), 'Check'],
    answer: 'Bootstrap Token',
  },
  {
    asked: 'Who can read this secret?',
    steps: ['Access', 'Who can?', write('Who can do this?', 'read on variable nomad/jobs'), 'Check'],
    answer: 'workload identity',
  },
  { asked: 'What runs out soon?', steps: ['Security'], answer: 'Expiring soon' },
  {
    asked: 'Who opened a shell or read a secret in production?',
    steps: ['Audit log', choose('Action', 'shells')],
    answer: /^(alloc\.exec|No matching events)$/,
  },
  { asked: 'Are we set up safely?', steps: ['Security'], answer: /\d+ security findings?/ },
];

/** Maximum number of clicks to answer a question. */
const mostSteps = 4;

/** Checks that common operator questions are answered within a few clicks of the overview page. */
export const questionChecks: readonly UiCheck[] = [
  {
    name: 'the questions that people come with are answered within a few clicks',
    run: async (stage) => {
      await using opened = await open(stage, '');
      const { page } = opened;
      for (const { asked, steps, answer } of questions) {
        assert.ok(steps.length <= mostSteps, asked);
        await visit(page, '');
        for (const step of steps) {
          if (typeof step !== 'string') await step(page);
          else
            await page
              .getByRole('link', { name: step, exact: true })
              .or(page.getByRole('button', { name: step, exact: true }))
              .first()
              .click();
        }
        await page
          .getByText(answer)
          .first()
          .waitFor()
          .catch((cause: unknown) => assert.fail(`${asked} ${String(cause)}`));
        if (await page.getByRole('dialog').isVisible()) await page.keyboard.press('Escape');
      }
    },
  },
];
