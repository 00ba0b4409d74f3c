// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { test } from 'node:test';
import { GitDelivery, make } from '@serai/api';
import { KeyedSemaphore, nullLogger, TaskSet } from '#base';
import { VirtualClock } from '#testing';
import { provesSecret } from './git-signature.ts';
import { SyncRequests } from './git-sync-requests.ts';

const proves = (secret: string, body: string, headers: Partial<GitDelivery>): boolean =>
  provesSecret(make(GitDelivery, { Body: btoa(body), ...headers }), secret);

test("GitHub's published signature holds only for its secret and body", () => {
  const secret = "It's a Secret to Everybody";
  const HubSignature = 'sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17';
  assert.ok(proves(secret, 'Hello, World!', { HubSignature }));
  assert.ok(!proves(secret, 'Hello, World?', { HubSignature }));
  assert.ok(!proves('another', 'Hello, World!', { HubSignature }));
  assert.ok(!proves(secret, 'Hello, World!', { HubSignature: HubSignature.slice(0, -1) }));
});

test("GitLab's signing token follows the published vector of Standard Webhooks", () => {
  const secret = 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw';
  const body = '{"test": 2432232314}';
  const Signatures = 'v1,other v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=';
  const headers = { MessageID: 'msg_p5jXN8AQM9LWM0D4loKWxJek', Timestamp: '1614265330', Signatures };
  assert.ok(proves(secret, body, headers));
  assert.ok(!proves(secret, `${body} `, headers));
  assert.ok(!proves(secret, body, { ...headers, Timestamp: '1614265331' }));
});

test("GitLab's secret token must match whole, and nothing proves an absent secret", () => {
  assert.ok(proves('secret', '', { Token: 'secret' }));
  for (const Token of ['', 'secre', 'secret ']) assert.ok(!proves('secret', '', { Token }));
  assert.ok(!proves('', '', { HubSignature: `sha256=${createHmac('sha256', '').digest('hex')}` }));
});

function requestsWithSyncsOf(durationMs: number) {
  const clock = new VirtualClock();
  const running = new KeyedSemaphore({ total: 4, perKey: 1 });
  const started: string[] = [];
  const requests = new SyncRequests(new TaskSet(nullLogger), clock, {
    sync: (name, signal, onStart) =>
      running.for(name).run(signal, async () => {
        onStart();
        started.push(name);
        await clock.sleep(durationMs, signal);
      }),
  });
  return { clock, requests, started };
}

test('any number of webhooks during a sync cause exactly one more', async () => {
  const { clock, requests, started } = requestsWithSyncsOf(1_000);
  requests.add('shop');
  await clock.advance(10);
  for (const name of ['shop', 'shop', 'blog', 'shop']) requests.add(name);
  await clock.advance(60_000);
  assert.deepEqual(started, ['shop', 'blog', 'shop']);
});

test('a flood of valid webhooks is delayed, and the last one still causes a sync', async () => {
  const { clock, requests, started } = requestsWithSyncsOf(1);
  for (let sent = 0; sent < 100; sent++) {
    requests.add('shop');
    await clock.advance(10);
  }
  assert.equal(started.length, 20);
  await clock.advance(60_000);
  assert.equal(started.length, 21);
});
