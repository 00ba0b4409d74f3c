// SPDX-License-Identifier: MPL-2.0
// Measures how long an agent takes to respond and for its node to become ready. The times are printed, but are
// meaningless on a busy machine. Use `npm run bench -- up` for real measurements.

import { test } from 'node:test';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

test('an agent responds soon after startup, and its node is ready', async (t) => {
  const stage = new Stage(t);
  const address = stage.address();
  const start = performance.now();
  const starting = stage.agent({ address });
  const ask = async (path: string): Promise<Response> => fetch(`http://${address}:4646${path}`);
  await eventually('the API answers', waitTimeoutMs, async () => {
    const response = await ask('/v1/agent/health');
    await response.arrayBuffer();
    return true;
  });
  const answeredMs = performance.now() - start;
  await eventually('the node is ready', waitTimeoutMs, async () => {
    const nodes = (await (await ask('/v1/nodes')).json()) as { Status: string }[];
    return nodes[0]?.Status === 'ready' ? true : undefined;
  });
  const readyMs = performance.now() - start;
  await starting;
  t.diagnostic(
    `API after ${answeredMs.toFixed(0)} ms (wanted: 1500), node ready after ${readyMs.toFixed(0)} ms (3000)`,
  );
});
