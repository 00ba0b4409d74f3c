// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogHub, MetricsRegistry } from '#base';
import { VirtualClock } from '#testing';
import { noAuditor } from './auditor.ts';
import type { AuditedCall } from './call.ts';
import { maxDenialLogLines, SecurityWatch } from './security-watch.ts';

const call: AuditedCall = {
  entry: 'http',
  weight: 'write',
  kind: 'change',
  operation: 'job.register',
  capability: 'submit-job',
  object: 'web',
  namespace: 'default',
  verb: 'PUT',
  endpoint: '/v1/jobs',
  caller: { accessorId: 'a1', address: '192.0.2.1' },
};

function make() {
  const clock = new VirtualClock();
  const metrics = new MetricsRegistry({ nowMs: () => clock.nowMs() });
  const hub = new LogHub(clock);
  const lines: string[] = [];
  hub.addSink(({ message, fields }) => lines.push(`${message} ${fields['request_id'] ?? fields['count']}`));
  const watch = new SecurityWatch({ auditor: noAuditor, clock, log: hub.logger('security'), metrics });
  const count = (name: string): number | undefined =>
    metrics.totals().counters.find((counter) => counter.name === name)?.sum;
  return { clock, watch, lines, count };
}

test('counters used by alerts exist from startup and count denials', () => {
  const { watch, lines, count } = make();
  assert.deepEqual(
    [count('nomad.client.acl.auth_failure'), count('nomad.client.job.register_failure')],
    [0, 0],
  );
  watch.begin(call).end({ status: 200 });
  watch.begin(call).end({ status: 403, failure: 'denied', explanation: 'r1' });
  watch.begin({ ...call, operation: 'job.list' }).end({ status: 403, failure: 'unauthenticated' });
  watch.begin(call).end({ status: 400, failure: 'invalid' });
  assert.deepEqual(
    [count('nomad.client.acl.auth_failure'), count('nomad.client.job.register_failure')],
    [1, 2],
  );
  assert.equal(count('nomad.acl.denied'), 1);
  assert.deepEqual(lines, ['permission denied r1', 'authentication failed undefined']);
});

test('repeated denials of one caller do not flood the log', async () => {
  const { clock, watch, lines, count } = make();
  const refuse = (): void => watch.begin(call).end({ status: 403, failure: 'unauthenticated' });
  for (let i = 0; i < maxDenialLogLines + 5; i++) refuse();
  assert.equal(lines.length, maxDenialLogLines);
  await clock.advance(1_000);
  refuse();
  assert.deepEqual(lines.slice(-2), ['further calls were denied 5', 'authentication failed undefined']);
  assert.equal(count('nomad.client.acl.auth_failure'), maxDenialLogLines + 6);
});
