// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiRequest } from '@serai/api';
import { type FakeHttpResponse, FakeTerminal, FakeTransport, VirtualClock } from '#testing';
import { maxBusyRetries, withRateLimitRetries } from './rate-limit-retry.ts';

const get: ApiRequest = { method: 'GET', path: '/v1/jobs', headers: {} };

/** Sets up a test in which waits are recorded and take no time. */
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

test('a request is retried after the delay that the agent specifies, and the user is notified once', async () => {
  const answers: FakeHttpResponse[] = [
    { status: 429, headers: { 'retry-after': '3' } },
    { status: 429, headers: { 'retry-after': '1' } },
  ];
  const { send, waits, ui } = setup(() => answers.shift() ?? {});
  assert.equal(await send(get), 200);
  assert.deepEqual(waits, [3000, 1000]);
  assert.equal(ui.err, 'Rate limit reached: retrying in 3 s\n');
});

test('retries stop after a limited number of attempts', async () => {
  const { send, transport } = setup(() => ({ status: 429, headers: { 'retry-after': '1' } }));
  assert.equal(await send(get), 429);
  assert.equal(transport.requests.length, 1 + maxBusyRetries);
});

test('a request is not retried without a valid Retry-After, with a very long one, or with a streamed body', async () => {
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
