// SPDX-License-Identifier: MPL-2.0
// Which nodes a leader marks down, with the default settings and the clients' real registration and retries.
// `npm run nightly` adds a cluster of 5,000 nodes.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Node } from '@serai/api';
import { AppError, nullLogger, nullMetrics, seededRandom, type Timer } from '#base';
import { announceStop, Registration } from '#client';
import type { RpcCaller } from '#rpc';
import type { Server } from '#server';
import {
  memoryServer,
  memoryServerOptions,
  mockNode,
  ProcessClock,
  repetitions,
  SimNetwork,
  SimTime,
} from '#testing';

const second = 1_000;
/** How long a client waits for one server before it drops the request. */
const patienceMs = 2.5 * second;

/** The clock of a process whose event loop can be blocked. Its timers then fire late, and before any request is read. */
class BusyClock extends ProcessClock {
  #untilMs = 0;

  get busyMs(): number {
    return Math.max(0, Math.round(this.#untilMs - this.monotonicMs()));
  }

  block(forMs: number): void {
    this.#untilMs = this.monotonicMs() + forMs;
  }

  override after(delayMs: number, callback: () => void): Timer {
    const fire = (): void => {
      if (this.busyMs > 0) timer = super.after(this.busyMs, fire);
      else callback();
    };
    let timer = super.after(delayMs, fire);
    return { cancel: () => timer.cancel() };
  }
}

class Region {
  readonly time = new SimTime();
  readonly leaderClock = new BusyClock(this.time);
  readonly nodes: readonly Node[];
  /** The longest time from one heartbeat until a silent node is marked down. */
  readonly deadlineMs: number;
  readonly #server: Server;
  readonly #network: SimNetwork;
  readonly #agents = new Map<Node, ProcessClock>();
  readonly #random = seededRandom('failover');

  constructor(size: number) {
    const random = this.#random;
    const heartbeat = { ...memoryServerOptions.heartbeat, failoverTtlMs: 0 };
    this.deadlineMs =
      2 * Math.max(heartbeat.minTtlMs, (size / heartbeat.maxPerSecond) * second) + heartbeat.graceMs;
    this.#server = memoryServer({
      options: { heartbeat, rpcBind: null, rpcAdvertise: { host: '192.0.2.1', port: 4647 } },
      dependencies: { clock: this.leaderClock, random: seededRandom('leader') },
    });
    const onBug = (method: string, error: unknown): void => assert.fail(`${method}: ${String(error)}`);
    this.#network = new SimNetwork({ time: this.time, random, onReply: () => {}, onBug });
    const Attributes = { ...mockNode().Attributes, 'serai.version': '0.6.0' };
    this.nodes = Array.from({ length: size }, (_, at) =>
      mockNode({
        ID: random.uuid(),
        SecretID: random.uuid(),
        Name: `n${at}`,
        Status: 'initializing',
        Attributes,
      }),
    );
  }

  static async start(t: TestContext, size: number): Promise<Region> {
    const region = new Region(size);
    const server = region.#server;
    t.after(() => server.stop());
    await server.start();
    region.#network.listen({ router: server.router, life: 1 });
    for (const [at, node] of region.nodes.entries()) region.time.after(at * 10, () => region.boot(node));
    await region.run(size * 10 + region.deadlineMs);
    assert.deepEqual(region.notReady(), []);
    return region;
  }

  run(forMs: number): Promise<void> {
    return this.time.runUntil(this.time.nowMs + forMs);
  }

  boot(node: Node): void {
    const clock = new ProcessClock(this.time);
    this.#agents.set(node, clock);
    const services = { rpc: this.#caller(node, clock), clock, random: this.#random, log: nullLogger };
    void new Registration(
      { region: 'global', devMode: false },
      { ...services, metrics: nullMetrics, node: () => node, onServers: () => {}, onReturned: () => {} },
    ).start();
  }

  kill(node: Node): void {
    this.#agents.get(node)?.kill();
  }

  /** Stops an agent as SIGTERM does. */
  stop(node: Node): void {
    this.kill(node);
    const rpc = this.#caller(node, new ProcessClock(this.time));
    const why = { region: 'global', reason: 'restart' } as const;
    this.time.after(10, () => void announceStop(node, why, { rpc, log: nullLogger }));
  }

  /** Returns the names of the nodes that were ever marked down. */
  everDown(nodes = this.nodes): string[] {
    const wasDown = (node: Node): boolean =>
      this.#stored(node)?.Events?.some(({ Message }) => Message === 'Node heartbeat missed') ?? false;
    return nodes.filter(wasDown).map(({ Name }) => Name);
  }

  notReady(): string[] {
    return this.nodes.filter((node) => this.#stored(node)?.Status !== 'ready').map(({ Name }) => Name);
  }

  #stored({ ID }: Node): Node | undefined {
    return this.#server.context.store.snapshot().node(ID);
  }

  /** A busy leader serves a request late, or never if the client has dropped it by then. */
  #caller({ Name }: Node, clock: ProcessClock): RpcCaller {
    const direct = this.#network.caller(Name, clock);
    return {
      ...direct,
      call: async (method, args, options) => {
        const { busyMs } = this.leaderClock;
        if (busyMs > 0) await clock.sleep(Math.min(busyMs, options?.timeoutMs ?? busyMs));
        if (busyMs > patienceMs) throw new AppError('timeout', `${method.name}: no response`);
        return await direct.call(method, args, options);
      },
    };
  }
}

for (const size of [4, 60, 5_000].slice(0, repetitions({ quick: 2, full: 3 }))) {
  test(`${size} nodes: an announced restart may take longer than a silent one, but not forever`, async (t) => {
    const region = await Region.start(t, size);
    const [gone, ...rest] = region.nodes;
    assert.ok(gone);
    const [announced = [], crashed = [], steady = []] = [0, 1, 2].map((part) =>
      rest.filter((_, at) => at % 3 === part),
    );
    for (const node of [gone, ...announced]) region.stop(node);
    for (const node of crashed) region.kill(node);
    await region.run(110 * second);
    assert.deepEqual(region.everDown([gone, ...announced, ...steady]), []);
    assert.ok(region.everDown(crashed).length > crashed.length / 4);

    for (const node of [...announced, ...crashed]) region.boot(node);
    await region.run(region.deadlineMs);
    assert.deepEqual(region.everDown([...announced, ...steady]), []);
    assert.deepEqual(region.notReady(), [gone.Name]);
  });

  test(`${size} nodes: an overloaded leader marks no healthy node down, and still finds a dead one`, async (t) => {
    const region = await Region.start(t, size);
    const { leaderClock, deadlineMs, nodes } = region;
    const overload = async (of: { readonly busyMs: number; readonly freeMs: number }): Promise<void> => {
      for (let passedMs = 0; passedMs < 2 * deadlineMs; passedMs += of.busyMs + of.freeMs) {
        leaderClock.block(of.busyMs);
        await region.run(of.busyMs + of.freeMs);
      }
      await region.run(deadlineMs + 45 * second);
    };
    await overload({ busyMs: 2 * deadlineMs, freeMs: 0 });
    await overload({ busyMs: 2 * second, freeMs: 100 });
    assert.deepEqual(region.everDown(), []);

    const [dead] = nodes;
    assert.ok(dead);
    region.kill(dead);
    await overload({ busyMs: 9 * second, freeMs: second });
    assert.deepEqual(region.everDown(), [dead.Name]);
    assert.deepEqual(region.notReady(), [dead.Name]);
  });
}
