// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ApiRequest, ApiTransport, ServerAddresses } from '@serai/api';
import { AppError } from '#base';
import { FakeTerminal, VirtualClock } from '#testing';
import { readKnownServers } from '../context/known-servers.ts';
import { withServerFailover, withText } from './server-failover.ts';

const first = 'https://10.0.0.1:4646';
const second = 'https://10.0.0.2:4646';
const third = 'https://10.0.0.3:4646';
const addressesPath = '/v1/machines/server-addresses';
const get: ApiRequest = { method: 'GET', path: '/v1/jobs', headers: {} };

async function cluster(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), 'serai-servers-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const clock = new VirtualClock();
  const ui = new FakeTerminal();
  const failures = new Map<string, string>();
  const cutOff = new Set<string>();
  const asked: string[] = [];
  const peers = ['10.0.0.1:4647', '10.0.0.2:4647', '10.0.0.3:4647'];
  const outside = new Map<string, Partial<ServerAddresses>>();
  const release = { isPrevious: false };
  const to =
    (address: string): ApiTransport =>
    async ({ path }) => {
      asked.push(`${address}${path}`);
      const code = failures.get(address);
      if (code !== undefined) throw new AppError('unavailable', code, { context: { code } });
      const isCutOff = cutOff.has(address);
      const all = isCutOff ? ['10.0.0.1:4647'] : peers;
      const statuses: Record<string, string> = {
        '/v1/status/peers': JSON.stringify(all),
        [addressesPath]: JSON.stringify(all.map((Address) => ({ Address, ...outside.get(Address) }))),
        '/v1/status/leader': isCutOff ? '""' : '"10.0.0.3:4647"',
      };
      const text = statuses[path] ?? (isCutOff ? 'No cluster leader' : address);
      if (path === addressesPath && release.isPrevious) return withText({ status: 404, headers: {} }, '');
      return {
        status: text === 'No cluster leader' ? 500 : 200,
        headers: {},
        text: async () => text,
        close: () => {},
        chunks: async function* () {},
        textChunks: async function* () {},
      };
    };
  const command = () => withServerFailover({ address: first, directory }, to, { clock, ui });
  return { directory, clock, ui, failures, cutOff, asked, peers, outside, release, to, command };
}

test('a command discovers the other servers, and a later command fails over to them', async (t) => {
  const { directory, clock, ui, failures, asked, command } = await cluster(t);
  await command()(get);
  assert.deepEqual(asked.splice(0), [`${first}/v1/jobs`, first + addressesPath]);
  assert.deepEqual(readKnownServers(directory).others, [second, third]);

  failures.set(first, 'ECONNREFUSED').set(second, 'ETIMEDOUT');
  const send = command();
  assert.equal(await (await send(get)).text(), third);
  assert.equal(await (await send(get)).text(), third, 'and stays there');
  assert.equal(asked.splice(0).length, 5);
  assert.match(ui.err, /10\.0\.0\.1:4646 is unreachable: trying https:\/\/10\.0\.0\.2:4646/);

  // A body that can be read only once is not consumed by an unreachable server.
  failures.clear();
  failures.set(second, 'ECONNREFUSED').set(third, 'ECONNREFUSED');
  const body = (async function* () {
    yield Buffer.from('x');
  })();
  assert.equal(await (await command()({ ...get, method: 'PUT', body })).text(), first);
  asked.splice(0);

  // Later, the CLI refreshes its list of servers.
  await clock.advance(600_000);
  failures.clear();
  await command()(get);
  assert.deepEqual(asked, [`${first}/v1/jobs`, first + addressesPath]);
});

test('later commands start with the server that worked, and keep the first as a last resort', async (t) => {
  const { directory, clock, ui, failures, asked, command } = await cluster(t);
  await command()(get);
  failures.set(first, 'EHOSTUNREACH');
  await command()(get);
  const warned = ui.err;
  asked.splice(0);
  await command()(get);
  await clock.advance(600_000);
  await command()(get);
  assert.deepEqual(asked, [`${second}/v1/jobs`, `${second}/v1/jobs`, second + addressesPath]);
  assert.equal(ui.err, warned);
  assert.deepEqual(readKnownServers(directory).others, [second, third, first]);
});

test('a request that may have been delivered is not resent to another server', async (t) => {
  const { failures, command } = await cluster(t);
  await command()(get);
  failures.set(first, 'ECONNRESET');
  await assert.rejects(command()({ ...get, method: 'PUT' }), /ECONNRESET/);
  failures.set(first, 'ECONNREFUSED').set(second, 'ECONNREFUSED').set(third, 'ECONNREFUSED');
  await assert.rejects(command()(get), /ECONNREFUSED/);
});

test('after all servers have failed, a command finds whichever returns', async (t) => {
  const { ui, failures, command } = await cluster(t);
  await command()(get);
  const send = command();
  for (const address of [first, second, third]) failures.set(address, 'ECONNREFUSED');
  await assert.rejects(send(get), /ECONNREFUSED/);
  const warned = ui.err;

  failures.delete(second);
  assert.equal(await (await send(get)).text(), second);
  assert.equal(ui.err, warned);
});

test('a server without a leader is left for one that has a leader, if there is one', async (t) => {
  const { directory, clock, ui, cutOff, command } = await cluster(t);
  await command()(get);
  cutOff.add(first).add(second);
  assert.equal(await (await command()({ ...get, method: 'PUT', body: '{}' })).text(), third);
  assert.match(ui.err, /10\.0\.0\.1:4646 has no leader: trying https:\/\/10\.0\.0\.3:4646/);

  cutOff.add(third);
  const response = await command()(get);
  assert.deepEqual([response.status, await response.text()], [500, 'No cluster leader']);

  await clock.advance(600_000);
  await command()({ ...get, path: '/v1/status/leader' });
  assert.deepEqual(readKnownServers(directory).others, [second, third], 'it lists only itself');
});

test('the CLI follows a cluster whose servers are all replaced, one at a time', async (t) => {
  const { directory, failures, peers, command } = await cluster(t);
  await command()(get);
  for (const lost of [1, 2, 3, 4]) {
    failures.set(`https://10.0.0.${lost}:4646`, 'EHOSTUNREACH');
    peers.shift();
    peers.push(`10.0.0.${lost + 3}:4647`);
    assert.equal(await (await command()(get)).text(), `https://10.0.0.${lost + 1}:4646`);
  }
  const last = [5, 6, 7].map((host) => `https://10.0.0.${host}:4646`);
  assert.deepEqual(readKnownServers(directory).others, [...last, first]);
});

test('concurrent requests that fail on one server skip only that server', async (t) => {
  const { failures, command } = await cluster(t);
  await command()(get);
  failures.set(first, 'EHOSTUNREACH');
  const send = command();
  const answers = await Promise.all([get, get, get].map(async (each) => await (await send(each)).text()));
  assert.deepEqual(answers, [second, second, second]);
});

test('only a read is resent after an open connection times out', async (t) => {
  const { directory, clock, ui, to, command } = await cluster(t);
  await command()(get);
  const options = { context: { code: 'ETIMEDOUT' }, cause: { syscall: 'read' } };
  const dead: ApiTransport = () => Promise.reject(new AppError('unavailable', 'timed out', options));
  const pick = (address: string): ApiTransport => (address === first ? dead : to(address));
  const send = withServerFailover({ address: first, directory }, pick, { clock, ui });
  await assert.rejects(send({ ...get, method: 'PUT' }), /timed out/);
  assert.equal(await (await send(get)).text(), second);
});

test('a command returns to the first server after each has been away in turn', async (t) => {
  const { failures, command } = await cluster(t);
  await command()(get);
  const send = command();
  for (const [away, next] of [
    [first, second],
    [second, third],
    [third, first],
  ] as const) {
    failures.clear();
    failures.set(away, 'ECONNREFUSED');
    assert.equal(await (await send(get)).text(), next);
  }
});

test("a CLI outside the peers' network tries the servers' other addresses first", async (t) => {
  const { directory, clock, ui, outside, to } = await cluster(t);
  outside.set('10.0.0.1:4647', { OperatorHost: '203.0.113.1' });
  outside.set('10.0.0.2:4647', { OtherHosts: ['2001:db8::2'] });
  outside.set('10.0.0.3:4647', { OperatorHost: '203.0.113.3' });
  await withServerFailover({ address: 'https://203.0.113.1:4646', directory }, to, { clock, ui })(get);
  const others = ['https://203.0.113.3:4646', 'https://[2001:db8::2]:4646'];
  assert.deepEqual(readKnownServers(directory).others, [...others, first, second, third]);
});

test('a CLI learns the servers from the previous release too', async (t) => {
  const { directory, release, command } = await cluster(t);
  release.isPrevious = true;
  await command()(get);
  assert.deepEqual(readKnownServers(directory).others, [second, third]);
});

test('a server whose machine has become a client, or part of another cluster, is passed over', async (t) => {
  const { failures, command } = await cluster(t);
  await command()(get);
  failures.set(first, 'UNABLE_TO_VERIFY_LEAF_SIGNATURE').set(second, 'ERR_TLS_CERT_ALTNAME_INVALID');
  assert.equal(await (await command()({ ...get, method: 'PUT' })).text(), third);
});

test('a server that could not replace an expired certificate is passed over', async (t) => {
  const { directory, clock, ui, to, command } = await cluster(t);
  await command()(get);
  const expired = new AppError('denied', 'could not be replaced', { context: { mayTryOthers: true } });
  const renewing = (address: string) => (address === first ? () => Promise.reject(expired) : to(address));
  const send = withServerFailover({ address: first, directory }, renewing, { clock, ui });
  assert.equal(await (await send({ ...get, method: 'PUT' })).text(), second);
});
