// SPDX-License-Identifier: MPL-2.0
// Runs the Consul differential suite against the recorded responses of Consul 1.7.3. run.ts uses the real binary.

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { consulApi } from '../../../../src/http/routes/consul/table.ts';
import { root } from '../../../e2e/stage/program.ts';
import { assertAnswersLike } from './against-serai.ts';
import { undocumentedDifferences } from './compare.ts';
import { knownDifferences } from './known-differences.ts';
import { readRecording } from './recording.ts';
import { scenarios } from './table.ts';

const skip = !existsSync('/usr/bin/dig') && 'dig is not installed';
const requests = scenarios.flatMap((scenario) => scenario.requests);

for (const scenario of scenarios)
  test(
    `${scenario.name}: ${scenario.requests.length} requests get Consul's recorded responses`,
    { skip },
    (t) => assertAnswersLike(t, scenario, readRecording(scenario)),
  );

test('each accepted difference is used, and listed in docs/compatibility.md', () => {
  const page = readFileSync(`${root}docs/compatibility.md`, 'utf8');
  const section = page.split(/^## /m).find((text) => text.startsWith("Consul's API")) ?? '';
  const used = new Set(requests.flatMap(({ allowed }) => allowed));
  const wrong = Object.entries(knownDifferences).filter(
    ([name, { listedAs, everywhere }]) => !section.includes(listedAs) || !(everywhere || used.has(name)),
  );
  assert.deepEqual(
    wrong.map(([name]) => name),
    [],
  );
});

test('an added, missing or changed field is a difference', () => {
  const scenario = { name: '', acls: false, requests: requests.slice(0, 1) };
  const answer = (body: object) => [{ status: 200, headers: {}, body }];
  for (const body of [{}, { Tags: null }, { Tags: ['a'] }, { Tags: [], Other: 1 }])
    assert.equal(undocumentedDifferences(scenario, answer({ Tags: [] }), answer(body)).length, 1);
});

/** The mesh has its own tests, and Consul 1.7.3 lacks the other routes. */
const notCompared =
  /^\/v1\/(connect|config|discovery-chain|peerings|exported-services|internal|agent\/(connect|version)|health\/ingress|catalog\/gateway-services|acl\/(explain|policy\/name)|operator\/(usage|autopilot\/state|raft\/transfer-leader))/;

test('the tables have a request for every route', () => {
  const missing = consulApi.routes
    .map(({ route }) => route)
    .filter(({ path }) => !notCompared.test(path) && !path.endsWith('/'))
    .filter(({ path, methods }) => {
      const pattern = new RegExp(`^${path.replace(/:\w+/g, '[^?]+')}(\\?|$)`);
      return !requests.some(({ method, target }) => method === methods[0] && pattern.test(target));
    });
  assert.deepEqual(
    missing.map(({ methods, path }) => `${methods[0]} ${path}`),
    [],
  );
});
