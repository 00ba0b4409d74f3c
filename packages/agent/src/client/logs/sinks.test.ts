// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { Secret, systemClock } from '#base';
import type { ShippedLines } from './sink-formats.ts';
import { openLogSink } from './sinks.ts';

const labels = { namespace: 's', job: 'j', group: 'g', task: 't', alloc: 'a', node: 'n' };
const batch: ShippedLines = {
  labels,
  lines: [1, 2].map((timeUs) => ({ stream: 'stderr', timeUs, text: 'card 4111' })),
};

/** A length-delimited protobuf field of under 16 KiB, written without the library. */
function field(number: number, ...parts: readonly (string | Buffer)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const length = body.length < 128 ? [body.length] : [128 | (body.length & 127), body.length >> 7];
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...length]), body]);
}

/** A Buffer is sent as protobuf. Without a reply, the request hangs. */
type Reply = readonly [status: number, body: string | Buffer] | undefined;

async function startReceiver(t: TestContext, reply: (isJson: boolean) => Reply) {
  const requests: { head: string; isJson: boolean; body: Buffer }[] = [];
  const server = createServer(async (request, response) => {
    const isJson = request.headers['content-type'] === 'application/json';
    requests.push({
      head: `${request.url} ${request.headers.authorization}`,
      isJson,
      body: await buffer(request),
    });
    const [status, body] = reply(isJson) ?? [];
    const type = typeof body === 'string' ? 'application/json' : 'application/x-protobuf';
    if (status) response.writeHead(status, { 'content-type': type }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = {
    type: 'otlp',
    address,
    caFile: '',
    authorization: new Secret('Bearer x'),
    namespaces: [],
  };
  const sink = openLogSink(options, systemClock);
  t.after(() => {
    sink.close();
    server.close().closeAllConnections();
  });
  return { sink, requests };
}

test('OTLP is sent as protobuf, with a time for each line', async (t) => {
  const { sink, requests } = await startReceiver(t, () => [200, Buffer.alloc(0)]);
  assert.equal(await sink.send(batch, t.signal), undefined);
  const attribute = (number: number, key: string, value: string) =>
    field(number, field(1, key), field(2, field(1, value)));
  const resource = Object.entries({
    'service.namespace': 's',
    'service.name': 'j',
    'service.instance.id': 'a',
    'host.name': 'n',
    'serai.group': 'g',
    'serai.task': 't',
  }).map(([key, value]) => attribute(1, key, value));
  const records = ['09e803000000000000', '09d007000000000000'].map((time) =>
    field(
      2,
      Buffer.from(time, 'hex'),
      field(5, field(1, 'card 4111')),
      attribute(6, 'log.iostream', 'stderr'),
    ),
  );
  const body = field(1, field(1, ...resource), field(2, ...records));
  assert.deepEqual(requests, [{ head: '/v1/logs Bearer x', isJson: false, body }]);
});

test('a receiver that takes only JSON gets the batch again, and JSON from then on', async (t) => {
  const { sink, requests } = await startReceiver(t, (isJson) =>
    isJson ? [200, '{}'] : [400, 'invalid JSON'],
  );
  for (const _ of [1, 2]) assert.equal(await sink.send(batch, t.signal), undefined);
  assert.deepEqual(
    requests.map(({ isJson }) => isJson),
    [false, true, true],
  );
  assert.match(String(requests[1]?.body), /"timeUnixNano":"1000".*"timeUnixNano":"2000"/);
});

test('a batch is retried unless the receiver rejects its data, whose text stays out of the reason', async (t) => {
  let reply: Reply;
  const { sink } = await startReceiver(t, () => reply);
  const outcome = (next: Reply) => {
    reply = next;
    return sink.send(batch, t.signal);
  };
  await assert.rejects(outcome([503, field(2, 'busy')]), { message: 'the receiver returned 503: busy' });
  assert.deepEqual(await outcome([400, field(2, 'bad line card 4111')]), {
    lines: 2,
    reason: 'the receiver returned 400: bad line [redacted]',
  });
  const partly = { lines: 1, reason: 'too old' };
  assert.deepEqual(await outcome([200, field(1, Buffer.from([8, 1]), field(2, 'too old'))]), partly);
  assert.deepEqual(
    await outcome([200, '{"partialSuccess":{"rejectedLogRecords":"1","errorMessage":"too old"}}']),
    partly,
  );
  reply = undefined;
  await assert.rejects(sink.send(batch, AbortSignal.timeout(50)));
});

test('a successful status with a malformed body confirms no line, and is not retried', async (t) => {
  let body: string | Buffer = '';
  const { sink, requests } = await startReceiver(t, () => [200, body]);
  const truncated = field(1, Buffer.from([8, 1])).subarray(0, -1);
  const malformed = ['<html>Sign in</html>', '{"partialSuccess":', truncated, field(1, Buffer.from([8]))];
  for (body of malformed) {
    const refusal = await sink.send(batch, t.signal);
    assert.equal(refusal?.lines, 2);
    assert.match(refusal?.reason ?? '', /not an OTLP message/);
  }
  assert.equal(requests.length, malformed.length);
  for (body of ['', '{"partialSuccess":{}}', field(1), field(9, 'a later field')])
    assert.equal(await sink.send(batch, t.signal), undefined);
});
