// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiRequest } from '@serai/api';
import { type FakeHttpResponse, FakeTerminal, FakeTransport, VirtualClock } from '#testing';
import { maxBusyRetries, withRateLimitRetries } from './rate-limit-retry.ts';

const get: ApiRequest = { method: 'GET', path: '/v1/jobs', headers: {} };

/** Waits take no time, and are written down. */
function setup(answer: () => FakeHttpResponse): {
  readonly send: (request: ApiRequest) => Promise<number>;
  readonly transport: FakeTransport;
  readonly waits: number[];
  readonly ui: FakeTerminal;
} {
  const waits: number[] = [];
  const ui = new FakeTerminal();
  const transport = new FakeTransport().on('GET /v1/jobs', answer).on('PUT /v1/jobs', answer);
  const clock = Object.assign(new VirtualClock(), {
    sleep: async (delayMs: number) => void waits.push(delayMs),
  });
  const send = withRateLimitRetries(transport.send, { clock, ui, signal: new AbortController().signal });
  return { send: async (request) => (await send(request)).status, transport, waits, ui };
}

test('a request is sent again after as long as the agent says, and the user is told once', async () => {
  const answers: FakeHttpResponse[] = [
    { status: 429, headers: { 'retry-after': '3' } },
    { status: 429, headers: { 'retry-after': '1' } },
  ];
  const { send, waits, ui } = setup(() => answers.shift() ?? {});
  assert.equal(await send(get), 200);
  assert.deepEqual(waits, [3000, 1000]);
  assert.equal(ui.err, 'Rate limit reached: retrying in 3 s\n');
});

test('it is given up after some attempts', async () => {
  const { send, transport } = setup(() => ({ status: 429, headers: { 'retry-after': '1' } }));
  assert.equal(await send(get), 429);
  assert.equal(transport.requests.length, 1 + maxBusyRetries);
});

test('no second attempt without a time, after a very long one, or with a body that is gone', async () => {
  const once = async (headers: Record<string, string>, request = get): Promise<void> => {
    const { send, transport } = setup(() => ({ status: 429, headers }));
    assert.equal(await send(request), 429);
    assert.equal(transport.requests.length, 1);
  };
  await once({});
  await once({ 'retry-after': '3600' });
  await once({ 'retry-after': 'soon' });
  await once({ 'retry-after': '1' }, { ...get, method: 'PUT', body: (async function* () {})() });
});
