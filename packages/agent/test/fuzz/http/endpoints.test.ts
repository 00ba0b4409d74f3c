// SPDX-License-Identifier: MPL-2.0
// Sends malformed bodies, parameters and headers to every route in the route table of a full agent. SERAI_FUZZ_SEED and
// SERAI_FUZZ_REQUESTS set the seed and the number of requests (`npm run fuzz`).

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { repetitions } from '#testing';
import { AgentUnderFuzz, type FuzzAnswer } from './endpoints/agent-under-fuzz.ts';
import { type FuzzRequest, type KnownIds, nextRoute, requestFor } from './endpoints/request.ts';

const seed = Number(process.env['SERAI_FUZZ_SEED'] ?? 42);
const requests = Number(process.env['SERAI_FUZZ_REQUESTS'] ?? repetitions({ quick: 1_250, full: 10_000 }));
/** Number of concurrent requests. */
const lanes = 8;
/** Number of requests after which the known IDs are refreshed. */
const lookUpEvery = 1_000;
/** Maximum growth of the retained heap between the first batch of requests and the end, in bytes. */
const heapGrowthMax = 32 * 1024 * 1024;

const insides =
  /\n\s+at |\.ts:\d+|node:internal|Cannot read prop|is not a function|undefined \(|internal error/;
const polluted = (): unknown => (({}) as Record<string, unknown>)['polluted'];

function complaint(asked: FuzzRequest, answer: FuzzAnswer): string | undefined {
  const { status, text } = answer;
  const allowed =
    status === 101 || (status >= 200 && status < 300) || status === 307 || (status >= 400 && status <= 501);
  // Blocking queries and streams may still be waiting. All other requests must have a response.
  const mayWait = status === 0 && (asked.route.blocking || asked.route.security.rate !== 'read');
  if (!allowed && !mayWait) return `status ${status}: ${text.slice(0, 200)}`;
  if (status >= 400 && insides.test(text)) return `shows its insides: ${text.slice(0, 300)}`;
  return polluted() === undefined ? undefined : 'a prototype was polluted';
}

function reproduction({ method, path, headers, body }: FuzzRequest): string {
  return `${method} ${path} ${JSON.stringify(headers)} ${body?.toString().slice(0, 1_500) ?? ''}`;
}

test(`${requests} malformed requests across all routes get valid responses, log no bug and leak no memory (seed ${seed})`, async () => {
  const agent = await AgentUnderFuzz.start();
  const random = seededRandom(seed);
  const complaints: string[] = [];
  let known: KnownIds = await agent.known();
  let asked = 0;
  const lane = async (until: number): Promise<void> => {
    while (asked < until && complaints.length < 20) {
      const request = requestFor(nextRoute(asked++), known, random);
      const answer = await agent.ask(request);
      const wrong = complaint(request, answer);
      if (wrong !== undefined) complaints.push(`${wrong}\n  ${reproduction(request)}`);
      for (const bug of agent.bugs.splice(0)) complaints.push(`log: ${bug}\n  near ${reproduction(request)}`);
      if (asked % lookUpEvery === 0) known = await agent.known();
    }
  };
  const run = (until: number): Promise<unknown> =>
    Promise.all(Array.from({ length: lanes }, () => lane(until)));
  try {
    await run(Math.ceil(requests / 3));
    const before = await agent.restingHeap();
    known = await agent.known();
    await run(requests);
    const grown = (await agent.restingHeap()) - before;
    assert.deepEqual(complaints, []);
    assert.ok(grown < heapGrowthMax, `${Math.round(grown / 1e6)} MB of heap stayed`);
    await agent.known();
  } finally {
    await agent.stop();
  }
});
