// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { Secret } from '#base';
import { anyUnicodeCharacter } from '#testing';
import type { AuditedCall } from './call.ts';
import { emptyChain, HashChain, readLink } from './chain.ts';
import { formatCall, formatCompleteEvent, formatReceivedEvent } from './event-text.ts';
import { readEvent } from './reading/event.ts';

const at = '2026-01-01T00:00:00.000Z';
const plain: AuditedCall = {
  entry: 'http',
  weight: 'read',
  kind: 'read',
  operation: 'job.get',
  capability: 'namespace:read-job',
  object: 'web',
  namespace: 'default',
  verb: 'GET',
  endpoint: '/v1/job/web',
  caller: { accessorId: '', address: '192.0.2.1' },
};

test('only listed fields are written, without extra fields or secrets', () => {
  const call = {
    ...plain,
    body: 'canary-body',
    object: new Secret('canary-object') as unknown as string,
    caller: {
      ...plain.caller,
      secretId: 'canary-token',
      name: new Secret('canary-name') as unknown as string,
    },
  };
  const outcome = { status: 200, text: 'canary-answer' };
  const text = formatCall('id', call);
  assert.doesNotMatch(formatReceivedEvent(text, at) + formatCompleteEvent(text, at, outcome), /canary/);
});

test("the line has the fields of Nomad's audit log", () => {
  const line = new HashChain(emptyChain).link(
    formatCompleteEvent(formatCall('id', plain), at, { status: 200 }),
  );
  const { payload, ...top } = JSON.parse(line) as Record<string, Record<string, unknown>>;
  assert.deepEqual([top['created_at'], top['event_type']], [at, 'audit']);
  assert.deepEqual(payload?.['auth'], { accessor_id: 'anonymous' });
  assert.deepEqual(payload?.['request'], {
    id: 'id',
    operation: 'GET',
    endpoint: '/v1/job/web',
    namespace: { id: 'default' },
    request_meta: { remote_address: '192.0.2.1' },
  });
  assert.deepEqual(payload?.['response'], { status_code: '200' });
});

test('each event is one complete line, whatever the caller sends', () => {
  const text = fc.string({ unit: anyUnicodeCharacter(fc), maxLength: 600 });
  fc.assert(
    fc.property(text, text, text, (object, endpoint, userAgent) => {
      const call = { ...plain, object, endpoint, caller: { ...plain.caller, userAgent } };
      const line = new HashChain(emptyChain).link(formatReceivedEvent(formatCall('id', call), at));
      assert.equal(line.indexOf('\n'), line.length - 1);
      assert.equal(readLink(line.trimEnd())?.whole, true);
      assert.equal(readEvent(line)?.Endpoint?.slice(0, 500), endpoint.slice(0, 500));
    }),
  );
});

test('a line of another shape does not end the reading of a log', () => {
  assert.equal(readEvent('null'), undefined);
  assert.equal(readEvent('{"event_type":"audit","payload":{"id":"a","auth":null,"request":null}}')?.ID, 'a');
});
