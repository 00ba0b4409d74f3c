// SPDX-License-Identifier: MPL-2.0
// `npm run conformance consul [-- --record]`: sends the request tables to a real Consul and to Serai, and compares the
// responses. `--record` also stores Consul's for recorded.test.ts.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { ConsulProgram } from '../../../e2e/stage/consul-program.ts';
import { peerProgram } from '../../../e2e/stage/peers.ts';
import { assertAnswersLike } from './against-serai.ts';
import { writeRecording } from './recording.ts';
import { sendScenario } from './send.ts';
import { scenarios } from './table.ts';

const { values } = parseArgs({ options: { record: { type: 'boolean' } } });
const program = peerProgram('consul');
assert.ok(program, 'Consul is not in .cache/peers: `npm run test:system` installs it with micromamba');

for (const scenario of scenarios)
  test(`${scenario.name}: ${scenario.requests.length} requests get the responses of a real Consul`, async (t) => {
    const { address: url, dnsPort, token } = await ConsulProgram.start(t, program, { acl: scenario.acls });
    const answers = await sendScenario({ url, dnsPort, token }, scenario);
    if (values.record) writeRecording(scenario, answers);
    await assertAnswersLike(t, scenario, answers);
  });
