// SPDX-License-Identifier: MPL-2.0
// Measures the time from job submission over HTTP to running raw_exec task, as a user sees it. Uses the built binary,
// with one job at a time and with twenty at once.

import { DevAgent, percentile } from './submit/dev-agent.ts';

const oneByOne = 60;
const atOnce = 20;

const agent = new DevAgent();
try {
  await agent.ready();
  const times: number[] = [];
  for (let i = 0; i < oneByOne; i++) times.push(await agent.submit(`one-${i}`));
  console.log(
    `submit to running, one at a time: p50 ${percentile(times, 0.5)} ms, p90 ${percentile(times, 0.9)} ms, p99 ${percentile(times, 0.99)} ms`,
  );
  const started = performance.now();
  await Promise.all(Array.from({ length: atOnce }, (_, i) => agent.submit(`many-${i}`)));
  console.log(`${atOnce} jobs at once, all running after ${Math.round(performance.now() - started)} ms`);
} finally {
  await agent.stop();
}
