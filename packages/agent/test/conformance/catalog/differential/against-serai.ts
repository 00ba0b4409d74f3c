// SPDX-License-Identifier: MPL-2.0
// Serai's half of the Consul differential suite.

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { catalogAgent } from '../catalog-agent.ts';
import { undocumentedDifferences } from './compare.ts';
import { type Answer, sendScenario } from './send.ts';
import type { Scenario } from './table.ts';

/** The same token that the real Consul uses. */
const managementToken = 'aaaaaaaa-0000-0000-0000-000000000001';

/** Sends a scenario to a new Serai agent, and fails on any undocumented difference from Consul's responses. */
export async function assertAnswersLike(
  t: TestContext,
  scenario: Scenario,
  consul: readonly Answer[],
): Promise<void> {
  const token = scenario.acls ? managementToken : '';
  const { url, dnsPort } = await catalogAgent(t, token || undefined);
  const found = undocumentedDifferences(
    scenario,
    consul,
    await sendScenario({ url, dnsPort, token }, scenario),
  );
  if (found.length > 0)
    assert.fail(`${found.length} responses differ (Consul → Serai):\n${found.join('\n')}`);
}
