// SPDX-License-Identifier: MPL-2.0
// Tests the web UI in a real browser against a real agent. All checks share the browser and the agent.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BrowserContext } from 'playwright-core';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { Stage } from './stage/stage.ts';
import { startAclAgent } from './ui/access.ts';
import { hasBrowser, TestBrowser } from './ui/browser.ts';
import { allocationChecks } from './ui/checks/allocations.ts';
import { changingStateChecks } from './ui/checks/changing-state.ts';
import { clusterChecks } from './ui/checks/cluster.ts';
import { formChecks } from './ui/checks/forms.ts';
import { frameChecks } from './ui/checks/frame.ts';
import { jobChecks } from './ui/checks/jobs.ts';
import { journeyChecks } from './ui/checks/journeys.ts';
import { questionChecks } from './ui/checks/questions.ts';
import { tenantChecks } from './ui/checks/tenants.ts';
import { usageChecks } from './ui/checks/usage.ts';
import { verdictChecks } from './ui/checks/verdicts.ts';
import { signedInContext, type UiCheck } from './ui/fixture.ts';
import { submitSampleJobs } from './ui/sample-jobs.ts';

/** UI_CHECK='search|proxy' runs only the checks whose names match. */
const wanted = new RegExp(process.env['UI_CHECK'] ?? '');
const checks = [
  ...jobChecks,
  ...allocationChecks,
  ...clusterChecks,
  ...frameChecks,
  ...questionChecks,
  ...journeyChecks,
  ...tenantChecks,
  ...usageChecks,
  ...changingStateChecks,
  ...formChecks,
  ...verdictChecks,
].filter(({ name }) => wanted.test(name));

/** Default timeout for waits in the checks, in milliseconds. */
const waitMs = 30_000;

/** The UI reaches the catalog through the main API, so the catalog needs no ports. */
const settings = `catalog {
  enabled = true
  ports {
    http  = -1
    https = -1
    dns   = -1
  }
}
ui {
  label {
    text             = "R&D \\"east\\" production cluster"
    background_color = "#7a1010"
    text_color       = "white"
  }
}`;

// All checks are subtests of this one, and together they can exceed the default timeout on a busy machine.
test('the web UI', {
  skip: !hasBrowser && 'Chromium is missing',
  timeout: 1_200_000,
  concurrency: 2,
}, async (t) => {
  assert.ok(checks.length > 0, `UI_CHECK: no check has a name that matches ${wanted}`);
  const stage = new Stage(t);
  const { agent, origin, admin, reader } = await startAclAgent(stage, settings);
  await submitSampleJobs(agent, admin);
  await using browser = await TestBrowser.start(origin);
  const newContext = async (): Promise<BrowserContext> => {
    const context = await signedInContext({ browser }, admin);
    context.setDefaultTimeout(waitMs);
    return context;
  };
  const runAll = async (some: readonly UiCheck[], context: BrowserContext): Promise<void> => {
    for (const check of some)
      await t.test(check.name, { skip: check.nightly === true && skipUnlessNightly() }, (one) =>
        check.run({ agent, browser, admin, reader, context }, one),
      );
  };
  const context = await newContext();
  const {
    alone = [],
    main = [],
    beside = [],
  } = Object.groupBy(checks, (check) => (check.alone && 'alone') ?? (check.beside ? 'beside' : 'main'));
  await runAll(alone, context);
  await Promise.all([runAll(main, context), runAll(beside, await newContext())]);
  assert.deepEqual(browser.errors, []);
});
