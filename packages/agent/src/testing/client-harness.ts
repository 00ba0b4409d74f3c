// SPDX-License-Identifier: MPL-2.0
// A test harness for the client, and factories for allocations that run on its fake driver.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import {
  type Allocation,
  type Job,
  make,
  type ReplyOf,
  type RequestOf,
  RestartPolicy,
  type RpcMethod,
  type Task,
  type TaskGroup,
  type TaskState,
} from '@serai/api';
import { Conditions, MetricsRegistry, nullLogger, seededRandom } from '#base';
import { Client, type ClientOptions, clientDefaults } from '#client';
import type { Device } from '#drivers';
import type { NetworkHost } from '#network';
import { LocalCaller, Router } from '#rpc';
import { advanceUntil } from './advance-until.ts';
import { FakeDriver, FakeDrivers, FakeTasks } from './fake-driver.ts';
import { FakeHost } from './fake-host.ts';
import { FakeNodeServer } from './fake-node-server.ts';
import { inlineEvaluator } from './inline-evaluator.ts';
import { mockAlloc } from './mock-alloc.ts';
import { mockJob, mockTask, mockTaskGroup } from './mock-job.ts';
import { VirtualClock } from './virtual-clock.ts';

const second = 1_000_000_000;

/** Runs a real client against fake servers, a fake driver and a fake host, on virtual time. Files are real and temporary. */
export class ClientHarness {
  readonly clock = new VirtualClock();
  readonly server = new FakeNodeServer();
  readonly host = new FakeHost();
  /** The tasks on the fake host, which survive a client restart. */
  readonly tasks = new FakeTasks();
  /** Devices that tasks can be given. */
  readonly devices: Device[] = [];
  /** Further drivers, which the client has from its next restart on. */
  readonly otherDrivers: FakeDriver[] = [];
  readonly dir: string;
  readonly metrics = new MetricsRegistry({ nowMs: () => this.clock.nowMs() });
  router = new Router();
  driver: FakeDriver;
  client: Client;
  readonly #options: Partial<ClientOptions>;
  readonly #networkHost: NetworkHost | undefined;
  #runCount = 0;

  private constructor(dir: string, options: Partial<ClientOptions>, networkHost?: NetworkHost) {
    this.dir = dir;
    this.#networkHost = networkHost;
    this.#options = options;
    this.driver = new FakeDriver('fake', this.tasks);
    this.client = this.#make();
  }

  /** Starts a client that stops with the test. Without `networkMachine`, all tasks use the host network. */
  static async create(
    t: TestContext,
    options: Partial<ClientOptions> = {},
    networkHost?: NetworkHost,
  ): Promise<ClientHarness> {
    const dir = await mkdtemp(join(tmpdir(), 'serai-bench-'));
    const bench = new ClientHarness(dir, options, networkHost);
    t.after(async () => {
      await bench.client.stop();
      // A state file may still be being written.
      await rm(dir, { recursive: true, force: true, maxRetries: 5 });
    });
    await bench.client.start();
    return bench;
  }

  /** Restarts the client while its tasks keep running. */
  async restart(whileDown: () => void | Promise<void> = () => {}): Promise<void> {
    await this.client.stop();
    await whileDown();
    this.driver = new FakeDriver('fake', this.tasks);
    this.client = this.#make();
    await this.client.start();
  }

  /** Calls one of the client's RPC methods, as a server would. */
  call<M extends RpcMethod>(method: M, args: Partial<RequestOf<M>>): Promise<ReplyOf<M>> {
    const caller = new LocalCaller({}, { router: this.router, clock: this.clock, log: nullLogger });
    return caller.call(method, make(method.request, args) as RequestOf<M>);
  }

  until(condition: () => boolean, what?: string): Promise<void> {
    return advanceUntil(this.clock, condition, what === undefined ? {} : { what });
  }
  /** Advances time until `work` has settled, and returns its result. */
  async settle<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => {
      isSettled = true;
    });
    await this.until(() => isSettled, 'the work has settled');
    return await work;
  }
  /** Advances time in steps, so that file I/O can keep up. */
  async pass(ms: number): Promise<void> {
    const end = this.clock.nowMs() + ms;
    const stepMs = Math.max(1, ms / 200);
    while (this.clock.nowMs() < end) {
      await this.clock.advance(stepMs);
      await new Promise<void>((resolve) => setImmediate(resolve));
    }
  }
  async untilStatus(allocId: string, status: string): Promise<Allocation> {
    await this.until(
      () => this.server.last(allocId)?.ClientStatus === status,
      `allocation ${status}, it is ${this.server.last(allocId)?.ClientStatus}`,
    );
    return this.server.last(allocId) as Allocation;
  }
  state(allocId: string, task: string): TaskState {
    const state = this.server.last(allocId)?.TaskStates?.[task];
    if (!state) throw new Error(`no state of task "${task}"`);
    return state;
  }
  /** Returns the types of a task's events, as last reported. */
  events(allocId: string, task: string): string[] {
    return (this.state(allocId, task).Events ?? []).map((event) => event.Type);
  }

  #make(): Client {
    const client = new Client(
      {
        ...clientDefaults,
        version: '1.0.0',
        devMode: true,
        stateDir: join(this.dir, 'client'),
        allocDir: join(this.dir, 'alloc'),
        ...this.#options,
      },
      {
        rpc: this.server.rpc,
        clock: this.clock,
        random: seededRandom(++this.#runCount),
        log: nullLogger,
        metrics: this.metrics,
        conditions: new Conditions(this.clock),
        drivers: new FakeDrivers(this.driver, ...this.otherDrivers),
        host: this.host,
        devices: {
          find: async () => this.devices,
          get: async ({ id }) => this.devices.find((each) => each.id === id),
        },
        templateEvaluator: inlineEvaluator,
        ...(this.#networkHost && { networkHost: this.#networkHost }),
      },
    );
    this.router = new Router();
    client.register(this.router);
    return client;
  }
}

/** Returns a task for the fake driver that is never restarted. */
export function fakeTask(name: string, overrides: Partial<Task> = {}): Task {
  return mockTask({
    Name: name,
    Driver: 'fake',
    Config: {},
    RestartPolicy: restartPolicy({ Attempts: 0 }),
    ...overrides,
  });
}

/**
 * Returns a task restart policy for client tests: by default two attempts per minute, one second apart, and then
 * failure.
 */
export function restartPolicy(overrides: Partial<RestartPolicy> = {}): RestartPolicy {
  return make(RestartPolicy, {
    Attempts: 2,
    Interval: 60 * second,
    Delay: second,
    Mode: 'fail',
    ...overrides,
  });
}

/** Returns an allocation of a service job with these tasks. */
export function fakeAlloc(
  tasks: readonly Task[],
  overrides: { job?: Partial<Job>; group?: Partial<TaskGroup>; alloc?: Partial<Allocation> } = {},
): Allocation {
  const group = mockTaskGroup({ Networks: null, Migrate: null, Tasks: tasks, ...overrides.group });
  return mockAlloc({ Job: mockJob({ TaskGroups: [group], ...overrides.job }), ...overrides.alloc });
}
