// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { nullLogger, seededRandom } from '#base';
import { advanceUntil, repetitions, VirtualClock } from '#testing';
import { type InstanceSpec, MemoryCatalog } from './fixture.ts';
import { DnsResponder, type ResponderOptions } from './respond.ts';
import { defaultDnsSettings } from './settings.ts';
import { DnsFormatError, decodeMessage } from './wire/decode.ts';
import { encodeQuery, encodeReply } from './wire/encode.ts';
import { type DnsMessage, type EdnsOptions, recordType, responseCode } from './wire/message.ts';

const near = '10.9.9.9';
const stranger = '203.0.113.9';
const options: ResponderOptions = {
  settings: defaultDnsSettings,
  recursors: { addresses: [], timeoutMs: 100, strategy: 'sequential' },
  clients: ['10.0.0.0/8'],
  ratePerAddress: 0,
};

const many = (count: number): InstanceSpec[] =>
  Array.from({ length: count }, (_, i) => ({
    node: `node-with-a-long-name-${i}`,
    nodeAddress: `10.2.${i >> 8}.${i & 255}`,
    service: 'web',
  }));

function setUp(instances: readonly InstanceSpec[], changed: Partial<ResponderOptions> = {}) {
  const clock = new VirtualClock();
  const source = new MemoryCatalog(instances);
  const responder = new DnsResponder(
    { ...options, ...changed },
    { source, token: () => '', clock, random: seededRandom(3), log: nullLogger },
  );
  return { clock, source, responder };
}

/** Returns a query as clients send it, with an OPT record if it advertises a maximum response size. */
function query(name: string, type: number, extension?: EdnsOptions): Buffer {
  const question = { name: name.split('.'), type, class: 1 };
  if (!extension) return encodeQuery(77, question);
  const empty = { code: 0, answers: [], authority: [], additional: [], authoritative: false };
  const request = { id: 77, opcode: 0, recursionDesired: true, questions: [question], extension };
  const bytes = encodeReply(request, empty, { recursionAvailable: false, truncated: false, compress: true });
  assert.ok(bytes);
  bytes[2] = 0x01;
  return bytes;
}

const edns = (udpSize: number): EdnsOptions => ({ version: 0, udpSize });

async function answered(
  responder: DnsResponder,
  packet: Buffer,
  client: { transport?: 'udp' | 'tcp'; from?: string } = {},
): Promise<DnsMessage & { readonly bytes: number }> {
  const bytes = await responder.respond(packet, client.transport ?? 'udp', client.from ?? near);
  assert.ok(bytes);
  return { ...decodeMessage(bytes), bytes: bytes.length };
}

test("a UDP response fits the client's size limit, and a TCP response is complete", async () => {
  const { responder } = setUp(many(40));
  const a = (extension?: EdnsOptions) => query('web.service.consul', recordType.a, extension);
  const srv = (extension?: EdnsOptions) => query('web.service.consul', recordType.srv, extension);
  // The record counts match Consul's.
  assert.equal((await answered(responder, a())).answers.length, 3);
  assert.equal((await answered(responder, a(edns(512)))).answers.length, 3);
  assert.equal((await answered(responder, a(edns(1232)))).answers.length, 40);
  const cut = await answered(responder, srv(edns(1232)));
  assert.ok(cut.answers.length >= 14 && cut.bytes <= 1232, `${cut.answers.length} in ${cut.bytes}`);
  assert.equal(cut.truncated, false);
  assert.equal((await answered(responder, srv(), { transport: 'tcp' })).answers.length, 40);
});

test('thousands of instances produce a truncated response, never an empty one', async () => {
  const { responder } = setUp(many(5_000));
  const packet = query('web.service.consul', recordType.srv);
  const all = await answered(responder, packet, { transport: 'tcp' });
  assert.ok(all.answers.length > 500 && all.bytes <= 65_535);
  assert.equal((await answered(responder, packet)).answers.length, 3);
});

test('with enable_truncate the response signals that there are more records', async () => {
  const { responder } = setUp(many(40), { settings: { ...defaultDnsSettings, enableTruncate: true } });
  assert.equal((await answered(responder, query('web.service.consul', recordType.a))).truncated, true);
});

test('an untrusted source gets a short truncated UDP response, which prevents amplification', async () => {
  const { responder } = setUp(many(200));
  const packet = query('web.service.consul', recordType.any, edns(4096));
  const short = await answered(responder, packet, { from: stranger });
  assert.ok(short.truncated && short.bytes <= 512);
  assert.equal((await answered(responder, packet, { from: stranger, transport: 'tcp' })).answers.length, 200);
  assert.equal((await answered(responder, packet)).answers.length, 200);
});

test('above its rate limit, an address gets empty truncated responses to half of its queries', async () => {
  const { responder } = setUp(many(9), { ratePerAddress: 1 });
  const packet = query('web.service.consul', recordType.a, edns(1232));
  for (let i = 0; i < 10; i++) assert.equal((await answered(responder, packet)).answers.length, 9);
  const over = await Promise.all(Array.from({ length: 10 }, () => responder.respond(packet, 'udp', near)));
  const told = over.flatMap((bytes) => (bytes ? [decodeMessage(bytes)] : []));
  assert.equal(told.length, 5);
  assert.ok(told.every(({ truncated, answers }) => truncated && answers.length === 0));
  assert.equal((await answered(responder, packet, { from: '10.9.9.8' })).answers.length, 9);
});

test('without recursors, queries for other domains are refused for everyone', async () => {
  const { responder } = setUp([]);
  assert.equal((await answered(responder, query('example.com', recordType.a))).code, responseCode.refused);
});

test('with recursors, queries from untrusted sources are still refused', async () => {
  const recursors = { ...options.recursors, addresses: ['127.0.0.1:1'] };
  const { responder } = setUp([], { recursors });
  const packet = query('example.com', recordType.a);
  assert.equal((await answered(responder, packet, { from: stranger })).code, responseCode.refused);
});

test('a packet that is not a query is ignored, and a malformed query gets a header-only response', async () => {
  const { responder } = setUp([]);
  const answer = query('web.service.consul', recordType.a);
  answer[2] = 0x80;
  assert.equal(await responder.respond(answer, 'udp', near), undefined);
  assert.equal(await responder.respond(Buffer.alloc(5), 'udp', near), undefined);
  const broken = query('web.service.consul', recordType.a).subarray(0, 20);
  const rejected = await responder.respond(broken, 'udp', near);
  assert.equal(rejected?.length, 12);
  assert.equal((rejected[3] ?? 0) & 15, responseCode.formatError);
  const notify = query('web.service.consul', recordType.a);
  notify[2] = 4 << 3;
  assert.equal((await answered(responder, notify)).code, responseCode.notImplemented);
  assert.equal(
    (await answered(responder, query('consul', recordType.axfr))).code,
    responseCode.notImplemented,
  );
  const newer = await answered(responder, query('consul', recordType.soa, { version: 1, udpSize: 1232 }));
  assert.equal(newer.code, responseCode.badVersion & 15);
});

test('arbitrary bytes are parsed or rejected with a WireError, and handled without a crash', async () => {
  const { responder } = setUp(many(3));
  const samples = [
    query('web.service.consul', recordType.srv, edns(1232)),
    query('2.0.0.10.in-addr.arpa', recordType.ptr),
    await responder.respond(query('web.service.consul', recordType.srv), 'tcp', near),
  ].flatMap((each) => (each ? [each] : []));
  const mutated = fc
    .tuple(
      fc.constantFrom(...samples),
      fc.array(fc.tuple(fc.nat(400), fc.constantFrom(0, 1, 12, 63, 64, 0x80, 0xc0, 0xff)), { maxLength: 4 }),
      fc.nat(400),
    )
    .map(([sample, changes, length]) => {
      const bytes = Buffer.from(sample.subarray(0, length < 300 ? sample.length : length - 300));
      for (const [at, value] of changes) if (at < bytes.length) bytes[at] = value;
      return bytes;
    });
  const any = fc.uint8Array({ maxLength: 120 }).map((bytes) => Buffer.from(bytes));
  await fc.assert(
    fc.asyncProperty(fc.oneof(mutated, any), async (bytes) => {
      try {
        decodeMessage(bytes);
      } catch (error) {
        assert.ok(error instanceof DnsFormatError, String(error));
      }
      const answer = await responder.respond(bytes, 'udp', stranger);
      assert.ok(answer === undefined || answer.length <= 512);
      if (answer && answer.length > 12) decodeMessage(answer);
    }),
    { numRuns: repetitions({ quick: 1_000, full: 3_000 }) },
  );
});

test('frequent queries are served from a cache that follows changes and survives a server outage', async () => {
  const { clock, source, responder } = setUp(many(1));
  const packet = query('web.service.consul', recordType.a, edns(1232));
  const ask = async (): Promise<number> => (await answered(responder, packet)).answers.length;
  for (let i = 0; i < 20; i++) await ask();
  await advanceUntil(clock, () => source.reads > 9, {});
  for (let i = 0; i < 100; i++) await ask();
  const { reads } = source;
  for (let i = 0; i < 100; i++) await ask();
  assert.ok(source.reads - reads <= 2, `${source.reads - reads} reads`);
  assert.ok(responder.recall(packet, near), 'a finished answer lies there');
  assert.equal(responder.recall(packet, stranger), undefined);
  source.set(many(2));
  await advanceUntil(clock, () => responder.recall(packet, near) === undefined, {});
  assert.equal(await ask(), 2);
  await responder.stop();
});

test('a plain UDP response has at most eight answers, whatever udp_answer_limit says', async () => {
  const packet = query('web.service.consul', recordType.a);
  for (const [udpAnswerLimit, expected] of [
    [7, 7],
    [8, 8],
    [9, 8],
  ] as const) {
    const { responder } = setUp(many(40), { settings: { ...defaultDnsSettings, udpAnswerLimit } });
    assert.equal((await answered(responder, packet)).answers.length, expected);
  }
});
