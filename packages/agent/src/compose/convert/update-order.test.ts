// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tasksUpdated } from '#model';
import { composeJobOf } from '../release/converted-job.ts';
import { convertCompose } from './convert.ts';

const jobOf = (keys: string) =>
  composeJobOf(
    convertCompose({ text: `services: { web: { image: x, ${keys} } }\nvolumes: { data: }`, volumes: 'host' }),
    '.',
  ).job;
const order = (name: string): string => `deploy: { update_config: { order: ${name} } }`;
const ports = 'ports: ["80:80"]';
const data = 'volumes: ["data:/data"]';

test('a service with ports hands them over, and one with data only if its file says so', () => {
  for (const [keys, expected] of [
    [ports, 'ports'],
    [`${ports}, ${order('start-first')}`, 'ports'],
    [`${ports}, volumes: ["data:/data:ro"]`, 'ports'],
    [`${ports}, ${order('stop-first')}`, undefined],
    [`${ports}, ${data}`, undefined],
    [`${ports}, volumes: [/anonymous]`, undefined],
    [`${data}, ${order('start-first')}`, 'ports_and_volumes'],
    [`network_mode: host, ${order('start-first')}`, undefined],
  ] as const) {
    const { Handover, Surge } = jobOf(keys).TaskGroups?.[0]?.Update ?? {};
    assert.deepEqual([Handover, Surge], [expected, undefined], keys);
  }
});

test('a change of the order replaces no instance', () => {
  const keys = `${ports}, ${data}, healthcheck: { test: "true" }`;
  assert.equal(tasksUpdated(jobOf(keys), jobOf(`${keys}, ${order('start-first')}`), 'web'), false);
});
