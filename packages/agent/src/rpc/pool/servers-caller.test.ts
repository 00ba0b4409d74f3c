// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  FileSystem_Logs,
  Job_List,
  Job_Register,
  make,
  Node_UpdateStatus,
  Status_Leader,
  Status_Ping,
  type StreamMethod,
} from '@serai/api';
import { AppError, nullLogger, seededRandom } from '#base';
import { FakeRpcStream, VirtualClock } from '#testing';
import { connectionError } from '../wire-error.ts';
import type { ConnectionPool } from './connection-pool.ts';
import { ServersCaller } from './servers-caller.ts';

const second = 1e9;

interface Sent {
  readonly server: string;
  readonly method: string;
  readonly args: { readonly MinQueryIndex?: number; readonly MaxQueryTime?: number };
  readonly timeoutMs: number | undefined;
}

/** A fake pool whose responses the test defines, with one function per server address. */
class FakePool {
  readonly sent: Sent[] = [];
  readonly slownesses: (number | undefined)[] = [];
  readonly answers = new Map<string, (method: string) => unknown>();
  /** Milliseconds that it takes to connect, by address. Other servers are already connected. */
  readonly slow = new Map<string, number>();
  clock = new VirtualClock();

  readonly pool = {
    call: async (
      server: string,
      request: { method: { name: string }; args: unknown },
      options?: { timeoutMs?: number; intervalFactor?: number },
    ) => {
      this.slownesses.push(options?.intervalFactor);
      return this.#answer(server, request.method.name, request.args, options?.timeoutMs);
    },
    stream: async (server: string, request: { method: StreamMethod; args: unknown }) => {
      this.#answer(server, request.method.name, request.args);
      return new FakeRpcStream((async function* () {})());
    },
    open: async (server: string) => {
      const ms = this.slow.get(server);
      if (ms !== undefined) await this.clock.sleep(ms);
    },
  } as unknown as Pick<ConnectionPool, 'call' | 'stream' | 'open'>;

  #answer(server: string, method: string, args: unknown, timeoutMs?: number): unknown {
    this.sent.push({ server, method, args: args as Sent['args'], timeoutMs });
    return this.answers.get(server)?.(method) ?? {};
  }
}

function setUp(servers: readonly string[]): { fake: FakePool; clock: VirtualClock; caller: ServersCaller } {
  const fake = new FakePool();
  const { clock } = fake;
  const caller = new ServersCaller(
    { servers, region: 'global' },
    { pool: fake.pool, clock, random: seededRandom(3), log: nullLogger },
  );
  return { fake, clock, caller };
}

/** Advances the clock until the promise settles. */
async function drive<T>(clock: VirtualClock, work: Promise<T>): Promise<T> {
  let open = true;
  const settled = work.finally(() => {
    open = false;
  });
  settled.catch(() => {});
  while (open) await clock.advance(50);
  return await settled;
}

function fail(error: AppError): () => never {
  return () => {
    throw error;
  };
}
const refused = fail(connectionError('dial', 'connection refused'));
const broken = fail(connectionError('lost', 'EOF'));
const noLeader = fail(new AppError('unavailable', 'rpc error: No cluster leader'));
const query = make(Status_Ping.request, {});

test('a call fails when there are no servers', async () => {
  const { caller } = setUp([]);
  await assert.rejects(caller.call(Status_Leader, query), { code: 'unavailable', message: 'no servers' });
});

test('the timeout grows with each attempt when the only server is unresponsive', async () => {
  const { fake, clock, caller } = setUp(['a']);
  const silent = fail(connectionError('lost', 'no sign of life', { reason: 'server-silent' }));
  fake.answers.set('a', () => (fake.sent.length < 4 ? silent() : {}));
  await drive(clock, caller.call(Status_Leader, query));
  await caller.call(Status_Leader, query);
  assert.deepEqual(fake.slownesses, [1, 2, 4, 8, 1]);
});

test('an unreachable server is skipped immediately, even for a write', async () => {
  const { fake, caller } = setUp(['a', 'b']);
  const [first = ''] = caller.servers.addresses;
  fake.answers.set(first, refused);
  await caller.call(Job_Register, make(Job_Register.request, {}));
  assert.deepEqual(
    fake.sent.map(({ server }) => server === first),
    [true, false],
  );
  assert.notEqual(caller.servers.addresses[0], first, 'the next call starts with the other');
});

test('after a failure the first server to connect is used, however slow the others are', async () => {
  const { fake, clock, caller } = setUp(['a', 'b', 'c']);
  const [lost = '', slow = '', quick = ''] = caller.servers.addresses;
  fake.answers.set(lost, broken);
  fake.slow.set(slow, 60_000).set(lost, 60_000).set(quick, 400);
  const sinceMs = clock.monotonicMs();
  await drive(clock, caller.call(Job_List, make(Job_List.request, {})));
  assert.deepEqual(
    fake.sent.map(({ server }) => server),
    [lost, quick],
  );
  assert.ok(clock.monotonicMs() - sinceMs < 1_200);
});

test('a server that cannot reach the leader is skipped, even for a write', async () => {
  const { fake, caller } = setUp(['a', 'b']);
  const [first = ''] = caller.servers.addresses;
  const text = "rpc error: rpc error: failed to get conn: the peer's certificate has expired";
  fake.answers.set(first, fail(new AppError('internal', text)));
  await caller.call(Job_Register, make(Job_Register.request, {}));
  assert.equal(fake.sent.length, 2);
  assert.notEqual(caller.servers.addresses[0], first, 'the next call starts with the other');
});

test('a read is retried after the connection drops, but a write is not', async () => {
  const { fake, clock, caller } = setUp(['a', 'b']);
  const [first = ''] = caller.servers.addresses;
  fake.answers.set(first, broken);
  await drive(clock, caller.call(Job_List, make(Job_List.request, {})));
  assert.equal(fake.sent.length, 2);
  fake.answers.set('a', broken).set('b', broken);
  fake.sent.length = 0;
  await assert.rejects(caller.call(Job_Register, make(Job_Register.request, {})), {
    message: 'rpc error: EOF',
  });
  assert.equal(fake.sent.length, 1);
});

test('a blocking query on a stopping server is retried immediately on another server', async () => {
  const { fake, caller } = setUp(['a', 'b']);
  const [first = ''] = caller.servers.addresses;
  fake.answers.set(first, fail(new AppError('internal', 'rpc error: this server is stopping')));
  await caller.call(Job_List, make(Job_List.request, { MinQueryIndex: 5 }));
  assert.equal(fake.sent.length, 2);
  assert.notEqual(caller.servers.addresses[0], first);
  fake.answers.set(caller.servers.addresses[0] ?? '', fake.answers.get(first) ?? refused);
  await assert.rejects(caller.call(Job_Register, make(Job_Register.request, {})), /stopping/);
  assert.equal(fake.sent.length, 3, 'nobody knows what became of a write');
});

test('a heartbeat fails over when a server times out, but other writes wait for their response', async () => {
  const { fake, caller } = setUp(['a', 'b']);
  const [first = ''] = caller.servers.addresses;
  fake.answers.set(first, fail(new AppError('timeout', 'no answer')));
  const beat = make(Node_UpdateStatus.request, {});
  await caller.call(Node_UpdateStatus, beat, { timeoutMs: 8_000, failoverAfterMs: 2_000 });
  assert.deepEqual(
    fake.sent.map(({ server, timeoutMs }) => [server === first, timeoutMs]),
    [
      [true, 2_000],
      [false, 2_000],
    ],
  );
  caller.servers.failed(caller.servers.addresses[0] ?? '');
  await assert.rejects(caller.call(Job_Register, make(Job_Register.request, {}), { timeoutMs: 8_000 }), {
    code: 'timeout',
  });
  assert.equal(fake.sent.length, 3);
});

test('reads and writes are retried for 5 s when there is no leader', async () => {
  const { fake, clock, caller } = setUp(['a']);
  fake.answers.set('a', noLeader);
  const startMs = clock.nowMs();
  await assert.rejects(
    drive(clock, caller.call(Job_Register, make(Job_Register.request, {}))),
    /No cluster leader/,
  );
  const tookMs = clock.nowMs() - startMs;
  assert.ok(tookMs >= 5_000 && tookMs < 5_500, `${tookMs} ms`);
  assert.ok(fake.sent.length > 10);
});

test('handler errors are not retried and do not change the server order', async () => {
  const { fake, caller } = setUp(['a', 'b']);
  const order = caller.servers.addresses;
  fake.answers
    .set('a', fail(new AppError('denied', 'Permission denied')))
    .set('b', fake.answers.get('a') ?? refused);
  await assert.rejects(caller.call(Job_List, make(Job_List.request, {})), { code: 'denied' });
  assert.equal(fake.sent.length, 1);
  assert.equal(caller.servers.addresses, order);
});

test('a retried blocking query waits only for the remaining time, and finally does not block', async () => {
  const { fake, clock, caller } = setUp(['a']);
  const failAfterMs = [20_000, 20_000, 30_000];
  fake.answers.set('a', () => {
    const delay = failAfterMs.shift();
    return delay === undefined ? make(Job_List.reply, { Index: 9 }) : clock.sleep(delay).then(broken);
  });
  const args = make(Job_List.request, { MinQueryIndex: 5, MaxQueryTime: 60 * second });
  const reply = await drive(clock, caller.call(Job_List, args));
  assert.equal(reply.Index, 9);
  assert.deepEqual(
    fake.sent.map(({ args: sent }) => [sent.MinQueryIndex, Math.round((sent.MaxQueryTime ?? 0) / second)]),
    [
      [5, 60],
      [5, 44],
      [5, 24],
      [0, 0],
    ],
  );
});

test('canceling during the backoff stops the retries', async () => {
  const { fake, clock, caller } = setUp(['a']);
  fake.answers.set('a', noLeader);
  const controller = new AbortController();
  const call = caller.call(Job_List, make(Job_List.request, {}), { signal: controller.signal });
  const failed = assert.rejects(call, AppError);
  await clock.waitForTimers();
  controller.abort();
  await failed;
  assert.equal(clock.pendingTimers, 0);
});

test('a stream opens on the next server when the first is unreachable', async () => {
  const { fake, caller } = setUp(['a', 'b']);
  fake.answers.set(caller.servers.addresses[0] ?? '', refused);
  await caller.stream(FileSystem_Logs, {});
  assert.equal(fake.sent.length, 2);
  fake.answers.set('a', refused).set('b', refused);
  await assert.rejects(caller.stream(FileSystem_Logs, {}), /connection refused/);
});

test('servers are rebalanced after 5 minutes, and less often in larger clusters', async () => {
  const { fake, clock, caller } = setUp(['a', 'b', 'c']);
  await caller.start();
  await clock.waitForTimers();
  await clock.advance(299_000);
  assert.equal(fake.sent.length, 0);
  fake.answers.set(caller.servers.addresses[0] ?? '', () => ({ NumNodes: 1_000_000 }));
  await caller.call(Node_UpdateStatus, make(Node_UpdateStatus.request, {}));
  fake.sent.length = 0;
  await clock.advance(2_000);
  assert.deepEqual(
    fake.sent.map(({ method }) => method),
    ['Status.Ping'],
  );
  // 1,000,000 nodes / (3 servers x 64 per second) = 5,208 s, plus up to the same amount again.
  await clock.advance(5_200_000);
  assert.equal(fake.sent.length, 1);
  await clock.advance(5_300_000);
  assert.equal(fake.sent.length, 2);
  await caller.stop();
  assert.equal(clock.pendingTimers, 0);
});
