// SPDX-License-Identifier: MPL-2.0
// Tests the connection pool with in-memory connections.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type Duplex, duplexPair } from 'node:stream';
import test from 'node:test';
import {
  FileSystem_Logs,
  Job_List,
  make,
  Node_UpdateStatus,
  NodeUpdateResponse,
  Status_Leader,
  Status_Peers,
  Status_Ping,
} from '@serai/api';
import { nullLogger, nullMetrics, TaskSet } from '#base';
import { VirtualClock } from '#testing';
import { defaultMessageLimits } from '../limits.ts';
import { NodeConnections } from '../node-connections.ts';
import { Router } from '../router.ts';
import { RpcConnection } from '../server/rpc-connection.ts';
import { SequenceNumbers } from '../wire/mux-connection.ts';
import { connectionError, connectionFailure } from '../wire-error.ts';
import { ConnectionPool, clientPool } from './connection-pool.ts';

const query = make(Status_Ping.request, {});

class MemoryServer {
  readonly clock = new VirtualClock();
  readonly router = new Router();
  readonly reverse = new Router();
  readonly nodes = new NodeConnections({ clock: this.clock, log: nullLogger });
  readonly transports: Duplex[] = [];
  readonly tasks = new TaskSet(nullLogger);
  refuse = false;
  dialled = 0;
  readonly pool: ConnectionPool;

  constructor(options: { readonly dial?: () => Promise<Duplex> } = {}) {
    this.pool = new ConnectionPool(clientPool, {
      clock: this.clock,
      log: nullLogger,
      metrics: nullMetrics,
      reverse: this.reverse,
      dial: async () => {
        this.dialled += 1;
        if (this.refuse) throw connectionError('dial', 'connection refused');
        return await (options.dial?.() ?? this.accept());
      },
    });
  }

  /** Holds back everything that this side sends, so that it does not arrive. */
  fallSilent(silent = true): void {
    for (const transport of this.transports) {
      if (silent) transport.cork();
      else transport.uncork();
    }
  }

  accept(): Duplex {
    const [near, far] = duplexPair();
    this.transports.push(far);
    new RpcConnection(
      { handshakeTimeoutMs: 5_000, maxRunningCalls: 4_096, messages: defaultMessageLimits, yamux: {} },
      {
        transport: far,
        remoteAddress: '192.0.2.1',
        tasks: this.tasks,
        nodes: this.nodes,
        numbers: new SequenceNumbers(),
        claimStreaming: () => true,
        router: this.router,
        clock: this.clock,
        log: nullLogger,
        metrics: nullMetrics,
      },
    );
    return near;
  }

  /** Breaks all connections and waits for both ends to notice. */
  async breakAll(): Promise<void> {
    for (const transport of this.transports.splice(0)) transport.destroy();
    for (let i = 0; i < 5; i++) await new Promise((resolve) => setImmediate(resolve));
  }
}

test('concurrent calls wait for a single connection', async () => {
  const server = new MemoryServer();
  server.router.handle(Status_Leader, () => 'x');
  const calls = Array.from({ length: 20 }, () => server.pool.to('s').call(Status_Leader, query));
  assert.deepEqual(new Set(await Promise.all(calls)), new Set(['x']));
  assert.equal(server.dialled, 1);
  await server.pool.stop();
});

test("blocking queries beyond one connection's capacity do not starve other calls", async () => {
  const server = new MemoryServer();
  server.reverse.handle(Status_Leader, () => 'client');
  const count = 4_200;
  const allStarted = Promise.withResolvers<void>();
  const gate = Promise.withResolvers<void>();
  let started = 0;
  server.router.handle(Status_Leader, () => 'x');
  server.router.handle(Status_Peers, async (_, context) => {
    started += 1;
    if (started === 1) context.bindNode('n1');
    if (started === count) allStarted.resolve();
    await gate.promise;
    return [];
  });
  const blocked = Promise.all(
    Array.from({ length: count }, () => server.pool.to('s').call(Status_Peers, query)),
  );
  await Promise.race([allStarted.promise, blocked]);
  assert.equal(await server.pool.to('s').call(Status_Leader, query), 'x');
  assert.equal(server.dialled, 2);
  await server.clock.advance(5_000);
  assert.equal(await server.nodes.callNode('n1', Status_Leader, query), 'client');
  gate.resolve();
  await blocked;
  await server.pool.stop();
});

test('all calls waiting on a failed connection get its error, and the next call redials', async () => {
  const server = new MemoryServer();
  server.router.handle(Status_Leader, () => 'x');
  server.refuse = true;
  const calls = [1, 2, 3].map(() => server.pool.to('s').call(Status_Leader, query));
  for (const call of calls) await assert.rejects(call, { message: 'rpc error: connection refused' });
  server.refuse = false;
  assert.equal(await server.pool.to('s').call(Status_Leader, query), 'x');
});

test('a call fails when its connection drops, and the next call redials', async () => {
  const server = new MemoryServer();
  server.router.handle(Status_Leader, () => 'x');
  const started = Promise.withResolvers<void>();
  server.router.handle(Job_List, async (_, context) => {
    started.resolve();
    await once(context.signal, 'abort');
    return make(Job_List.reply, {});
  });
  const call = server.pool.to('s').call(Job_List, make(Job_List.request, {}));
  await started.promise;
  await Promise.all([
    server.breakAll(),
    assert.rejects(call, { code: 'unavailable', message: 'rpc error: EOF' }),
  ]);
  assert.equal(await server.pool.to('s').call(Status_Leader, query), 'x');
  assert.equal(server.dialled, 2);
});

test('a connection that dropped while idle is replaced transparently', async () => {
  const server = new MemoryServer();
  server.router.handle(Status_Leader, () => 'x');
  await server.pool.to('s').call(Status_Leader, query);
  await server.breakAll();
  assert.equal(await server.pool.to('s').call(Status_Leader, query), 'x');
  assert.equal(server.dialled, 2);
});

test('an idle connection is closed after 5 minutes, a used one is not', async () => {
  const server = new MemoryServer();
  server.router.handle(Status_Leader, () => 'x');
  server.router.handle(Job_List, async (_, context) => {
    await once(context.signal, 'abort');
    return make(Job_List.reply, {});
  });
  await server.pool.to('idle').call(Status_Leader, query);
  const waiting = server.pool.to('busy').call(Job_List, make(Job_List.request, {}));
  waiting.catch(() => {});
  await server.clock.advance(299_000);
  assert.deepEqual(server.pool.addresses(), ['idle', 'busy']);
  await server.clock.advance(3_000);
  assert.deepEqual(server.pool.addresses(), ['busy']);
  await server.pool.stop();
  await assert.rejects(waiting, { code: 'unavailable' });
});

test('streams are reused, and the number that are kept is limited', async () => {
  const server = new MemoryServer();
  let streams = 0;
  let release = Promise.withResolvers<void>();
  server.router.handle(Status_Peers, async () => {
    streams += 1;
    await release.promise;
    return [];
  });
  const burst = Array.from({ length: 10 }, () => server.pool.to('s').call(Status_Peers, query));
  while (streams < 10) await new Promise((resolve) => setImmediate(resolve));
  release.resolve();
  await Promise.all(burst);
  release = Promise.withResolvers();
  release.resolve();
  for (let i = 0; i < 10; i++) await server.pool.to('s').call(Status_Peers, query);
  assert.equal(streams, 20);
  await server.pool.stop();
});

test('the server can call back during a call, but only methods that the client serves', async () => {
  const server = new MemoryServer();
  server.router.handle(Node_UpdateStatus, async (args, context) => {
    context.bindNode(args.NodeID);
    const leader = await server.nodes.callNode(args.NodeID, Status_Leader, query);
    return make(NodeUpdateResponse, { LeaderRPCAddr: leader });
  });
  server.reverse.handle(Status_Leader, (_, context) => {
    context.bindNode('a client binds nothing');
    return 'from the client';
  });
  const heartbeat = make(Node_UpdateStatus.request, { NodeID: 'n1' });
  const reply = await server.pool.to('s').call(Node_UpdateStatus, heartbeat);
  assert.equal(reply.LeaderRPCAddr, 'from the client');
  await assert.rejects(server.nodes.callNode('n1', Status_Peers, query), {
    message: "rpc: can't find method Status.Peers",
  });
  await assert.rejects(server.nodes.streamNode('n1', FileSystem_Logs, {}), { code: 'unsupported' });
  await server.breakAll();
  assert.deepEqual(server.nodes.nodeIds(), []);
});

test('a stopped pool rejects calls', async () => {
  const server = new MemoryServer();
  await server.pool.stop();
  await assert.rejects(server.pool.to('s').call(Status_Leader, query), /connection pool is closed/);
  assert.equal(server.clock.pendingTimers, 0);
});

test('a retiring connection serves calls from the server until its replacement exists, then closes', async () => {
  const server = new MemoryServer();
  server.router.handle(Status_Leader, () => 'x');
  server.router.handle(Node_UpdateStatus, (args, context) => {
    context.bindNode(args.NodeID);
    return make(NodeUpdateResponse, {});
  });
  server.reverse.handle(Status_Ping, () => ({}));
  const beat = make(Node_UpdateStatus.request, { NodeID: 'n1' });
  await server.pool.call('a:1', { method: Node_UpdateStatus, args: beat });
  server.pool.renew();
  assert.deepEqual(server.pool.addresses(), []);
  await server.nodes.callNode('n1', Status_Ping, query);
  await server.pool.call('a:1', { method: Node_UpdateStatus, args: beat });
  assert.equal(server.dialled, 2);
  await server.clock.advance(5_000);
  await server.nodes.callNode('n1', Status_Ping, query);
  await server.pool.stop();
});

test('a read abandons an unresponsive server within seconds, but a write waits for its response', async () => {
  const server = new MemoryServer();
  const answer = Promise.withResolvers<void>();
  const started = Promise.withResolvers<void>();
  server.router.handle(Job_List, async (_, context) => {
    started.resolve();
    await once(context.signal, 'abort');
    return make(Job_List.reply, {});
  });
  server.router.handle(Status_Leader, async () => {
    await answer.promise;
    return 'x';
  });
  const write = server.pool.call('s', { method: Status_Leader, args: query });
  const read = server.pool.call(
    's',
    { method: Job_List, args: make(Job_List.request, {}) },
    { canFailOver: true },
  );
  let over = false;
  const left = assert.rejects(read, { message: /no sign of life/, reasonCode: 'server-silent' }).then(() => {
    over = true;
  });
  await started.promise;
  await server.clock.advance(20_000);
  assert.ok(!over, 'it answers pings');
  server.fallSilent();
  await server.clock.advance(2_500);
  await left;
  server.fallSilent(false);
  answer.resolve();
  assert.equal(await write, 'x', 'it was only busy');
  await server.pool.stop();
});

test('a call that can fail over waits only briefly for a connection, which a later call can use', async () => {
  const dialled = Promise.withResolvers<Duplex>();
  const server = new MemoryServer({ dial: () => dialled.promise });
  server.router.handle(Status_Leader, () => 'x');
  const call = server.pool.call('s', { method: Status_Leader, args: query }, { canFailOver: true });
  const failed = assert.rejects(call, (error) => connectionFailure(error) === 'dial');
  await server.clock.advance(2_000);
  await failed;
  dialled.resolve(server.accept());
  assert.equal(
    await server.pool.call('s', { method: Status_Leader, args: query }, { canFailOver: true }),
    'x',
  );
  await server.pool.stop();
});
