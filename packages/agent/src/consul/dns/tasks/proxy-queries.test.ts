// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { VirtualClock } from '#testing';
import { maxRecursorQueries } from '../recursors.ts';
import { decodeMessage } from '../wire/decode.ts';
import { encodeQuery } from '../wire/encode.ts';
import { recordType, responseCode } from '../wire/message.ts';
import type { DnsProxyQuery, DnsProxyTask } from './protocol.ts';
import { maxTaskQueriesAtAgent, maxTaskQueryRate, ProxyQueries } from './proxy-queries.ts';

const taskOf = (id: string, namespace: string): DnsProxyTask => ({ id, namespace, udp: id, tcp: id });
const red = taskOf('a', 'red');
const otherRed = taskOf('b', 'red');
const blue = taskOf('c', 'blue');
/** The limiter allows a burst of ten seconds. */
const burst = maxTaskQueryRate * 10;

/**
 * Sets up a proxy with a fake agent that responds with `agent.code`. A `stalled` agent never responds, and one that is
 * `down` accepts no queries.
 */
function setUp(addresses: readonly string[] = []) {
  const clock = new VirtualClock();
  const agent = { code: responseCode.noError as number, state: 'up', queries: 0 };
  const askAgent = ({ serial, packet }: DnsProxyQuery): boolean => {
    if (agent.state === 'down') return false;
    agent.queries += 1;
    const response = Buffer.from(packet, 'base64');
    response[3] = agent.code;
    if (agent.state === 'up')
      queueMicrotask(() => queries.receive({ serial, packet: response.toString('base64') }));
    return true;
  };
  const hostResolvers = () => ({ addresses, timeoutMs: 1, strategy: 'sequential' as const });
  const queries = new ProxyQueries({ clock, random: seededRandom(1), askAgent, hostResolvers });
  queries.configure({ tasks: [red, otherRed, blue], domains: ['consul'], maxStaleMs: 60_000 });
  const codeFor = async (task: DnsProxyTask, name = 'db.service.consul'): Promise<number | undefined> => {
    const query = encodeQuery(7, { name: name.split('.'), type: recordType.a, class: 1 });
    const response = await queries.respond(task, query, 'udp');
    return response && response.readUInt8(3) & 0xf;
  };
  return { clock, agent, queries, codeFor };
}

test('a task gets its own cached response while the agent or the servers are down, and no other task does', async () => {
  const { clock, agent, codeFor } = setUp();
  assert.equal(await codeFor(red), responseCode.noError);
  agent.code = responseCode.serverFailure;
  assert.equal(await codeFor(red), responseCode.noError);
  agent.state = 'down';
  assert.equal(await codeFor(red), responseCode.noError);
  for (const task of [otherRed, blue]) assert.equal(await codeFor(task), responseCode.serverFailure);
  await clock.advance(60_000);
  assert.equal(await codeFor(red), responseCode.serverFailure);
});

test('a stalled agent delays only the first repeated query, by half a second', async () => {
  const { clock, agent, codeFor } = setUp();
  await codeFor(red);
  agent.state = 'stalled';
  const first = codeFor(red);
  await clock.advance(500);
  assert.deepEqual([await first, await codeFor(red)], [responseCode.noError, responseCode.noError]);
});

test('an outage does not bring back a response that was denied since', async () => {
  const { agent, codeFor } = setUp();
  await codeFor(red);
  agent.code = responseCode.refused;
  assert.equal(await codeFor(red), responseCode.refused);
  agent.state = 'down';
  assert.equal(await codeFor(red), responseCode.refused);
});

test("one namespace's queries use up neither the rate nor the agent of another", async () => {
  const { agent, codeFor } = setUp();
  agent.state = 'stalled';
  for (let i = 0; i < 2 * burst; i++) void codeFor(taskOf(`red${i % 100}`, 'red'));
  assert.equal(agent.queries, 2 * maxTaskQueriesAtAgent);
  agent.state = 'up';
  assert.equal(await codeFor(otherRed), undefined);
  assert.equal(await codeFor(blue), responseCode.noError);
});

test("a task in a loop gets all of its namespace's rate, and its neighbor is still answered", async () => {
  const { codeFor } = setUp();
  const hosts = ['db:172.26.64.2'];
  let answered = 0;
  while (answered < 2 * burst && (await codeFor({ ...red, hosts }, 'db')) !== undefined) answered += 1;
  assert.equal(await codeFor({ ...otherRed, hosts }, 'db'), responseCode.noError);
  assert.equal(answered, burst + burst / 10);
});

test("a task's queries that wait for the agent leave room for its neighbor's", async () => {
  const { agent, codeFor } = setUp();
  agent.state = 'stalled';
  for (let i = 0; i < 3 * maxTaskQueriesAtAgent; i++) void codeFor(red);
  assert.equal(agent.queries, maxTaskQueriesAtAgent);
  agent.state = 'up';
  assert.equal(await codeFor(otherRed), responseCode.noError);
});

test("a task's queries that wait for the host's resolver leave room for its neighbor's", async () => {
  await using resolver = createSocket('udp4').bind(0, '127.0.0.1');
  await once(resolver, 'listening');
  const { clock, codeFor } = setUp([`127.0.0.1:${resolver.address().port}`]);
  for (let i = 0; i < maxRecursorQueries; i++) {
    void codeFor(red, 'slow.test');
    await once(resolver, 'message');
  }
  resolver.on('message', (packet, { port, address }) =>
    resolver.send(packet.fill(0x80, 2, 3), port, address),
  );
  const codes = [await codeFor(red, 'a.test'), await codeFor(otherRed, 'a.test')];
  await clock.advance(1);
  codes.push(await codeFor(red, 'a.test'));
  assert.deepEqual(codes, [responseCode.serverFailure, responseCode.noError, responseCode.noError]);
});

test('other names and malformed packets never reach the agent', async () => {
  const { agent, queries, codeFor } = setUp();
  await codeFor(red, 'example.test');
  assert.equal(await queries.respond(red, Buffer.from('nonsense'), 'udp'), undefined);
  assert.equal(agent.queries, 0);
});

test("a task's host entries resolve for that task only, also while the agent is down", async () => {
  const { agent, queries, codeFor } = setUp();
  agent.state = 'down';
  const task = { ...red, hosts: ['db:172.26.64.2'] };
  const answersFor = async (type: number): Promise<unknown> => {
    const response = await queries.respond(task, encodeQuery(7, { name: ['DB'], type, class: 1 }), 'udp');
    const { code, answers } = decodeMessage(response ?? Buffer.alloc(0));
    assert.equal(code, responseCode.noError);
    return answers.map((each) => each.kind === 'address' && each.address.join('.'));
  };
  assert.deepEqual(await answersFor(recordType.a), ['172.26.64.2']);
  assert.deepEqual(await answersFor(recordType.aaaa), []);
  assert.equal(await codeFor(task, 'd'), responseCode.serverFailure);
  assert.equal(await codeFor(otherRed, 'db'), responseCode.serverFailure);
});

test('a task with its own servers is never told that an outside name does not exist', async () => {
  const { codeFor } = setUp();
  const internal = { ...red, isInternal: true };
  assert.equal(await codeFor(internal, 'example.test'), responseCode.noSuchName);
  assert.equal(
    await codeFor({ ...internal, hasOwnServers: true }, 'example.test'),
    responseCode.serverFailure,
  );
  assert.equal(await codeFor({ ...red, hasOwnServers: true }), responseCode.noError);
});
