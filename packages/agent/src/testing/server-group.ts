// SPDX-License-Identifier: MPL-2.0
// A multi-server region for tests.

import type { TestContext } from 'node:test';
import { make, type ReplyOf, type RequestOf, type RpcMethod } from '@serai/api';
import { must, systemClock, systemRandom } from '#base';
import type { RpcCaller } from '#rpc';
import type { Peer, Peers, Server, ServerDependencies, ServerOptions } from '#server';
import { currentSchemaVersion } from '#state';
import { memoryServer, memoryServerOptions } from './memory-server.ts';
import { type SharedEngineConnection, SharedEngines } from './shared-engines.ts';

/** One server of a multi-server test region that runs in the test's process. */
export interface GroupServer {
  readonly id: string;
  readonly name: string;
  readonly server: Server;
  readonly engine: SharedEngineConnection;
  readonly rpc: RpcCaller;
  /** Its RPC address. */
  readonly address: string;
}

/** Timeout of `eventually` in milliseconds, generous for a loaded machine. */
const withinMs = 120_000;

/** The region name, shared storage and ACL settings of a multi-server test region that runs in the test's process. */
export interface ServerGroupOptions {
  readonly region?: string;
  readonly engines?: SharedEngines;
  readonly acl?: ServerOptions['acl'];
}

/** Several servers of one region in this process, with real RPC connections and one shared memory engine. */
export class ServerGroup implements AsyncDisposable {
  readonly engines: SharedEngines;
  readonly servers: GroupServer[] = [];
  readonly region: string;
  /** Servers of other regions. */
  readonly foreign: Peer[] = [];
  /** The servers that gossip no schema version, as those of the previous release. */
  readonly outdated = new Set<GroupServer>();
  readonly #listeners = new Set<() => void>();
  readonly #gone = new Set<GroupServer>();
  readonly #acl: ServerOptions['acl'];

  constructor(options: ServerGroupOptions = {}) {
    this.#acl = options.acl ?? memoryServerOptions.acl;
    this.region = options.region ?? 'global';
    this.engines = options.engines ?? new SharedEngines();
  }

  /** Starts `count` servers that stop with the test. */
  static async start(t: TestContext, count: number, options: ServerGroupOptions = {}): Promise<ServerGroup> {
    const group = new ServerGroup(options);
    t.after(() => group[Symbol.asyncDispose]());
    for (let i = 0; i < count; i++) await group.add();
    return group;
  }

  async add(dependencies: Partial<ServerDependencies> = {}): Promise<GroupServer> {
    const id = systemRandom.uuid();
    const name = `s${this.servers.length + 1}`;
    const engine = this.engines.engine();
    const server = memoryServer({
      options: { ...memoryServerOptions, serverId: id, name, region: this.region, acl: this.#acl },
      dependencies: { ...dependencies, engine, peers: this.#peersOf(id) },
    });
    const rpc = server.localCaller({ reverse: noClient });
    await server.start();
    const member: GroupServer = { id, name, server, engine, rpc, address: server.context.rpcAddress() };
    this.servers.push(member);
    for (const listener of this.#listeners) listener();
    return member;
  }

  /** Stops a server. The others see it as failed. */
  async stop(member: GroupServer): Promise<void> {
    this.#gone.add(member);
    await member.server.stop();
    for (const listener of this.#listeners) listener();
  }

  peer(member: GroupServer): Peer {
    return {
      id: member.id,
      name: `${member.name}.${this.region}`,
      region: this.region,
      datacenter: 'dc1',
      address: member.address,
      status: this.#gone.has(member) ? 'failed' : 'alive',
      build: '1.6.5',
      ...(!this.outdated.has(member) && { schemaVersion: currentSchemaVersion }),
    };
  }

  /** Waits for a leader and returns it. */
  async leader(): Promise<GroupServer> {
    await eventually(() => this.#leader() !== undefined, 'there is a leader');
    return must(this.#leader(), 'leader');
  }

  async followers(): Promise<GroupServer[]> {
    const leader = await this.leader();
    return this.servers.filter((each) => each !== leader && !this.#gone.has(each));
  }

  call<M extends RpcMethod>(
    member: GroupServer,
    method: M,
    args: Partial<RequestOf<M>> = {},
  ): Promise<ReplyOf<M>> {
    return member.rpc.call(method, make(method.request, { Region: this.region, ...args }) as RequestOf<M>);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.servers) member.engine.heal();
    await Promise.all(this.servers.map(({ server }) => server.stop()));
  }

  #leader(): GroupServer | undefined {
    const { leader } = this.engines;
    return this.servers.find(({ server, engine }) => engine === leader && server.context.isLeader());
  }

  #peersOf(id: string): Peers {
    return {
      others: () => [
        ...this.servers.filter((each) => each.id !== id).map((each) => this.peer(each)),
        ...this.foreign,
      ],
      onChange: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
      forget: async () => {},
    };
  }
}

const noClient: RpcCaller = {
  call: () => Promise.reject(new Error('there is no client here')),
  stream: () => Promise.reject(new Error('there is no client here')),
};

/** Polls every 10 ms, in real time, until the condition holds. @throws after two minutes */
export async function eventually(condition: () => boolean | Promise<boolean>, what: string): Promise<void> {
  const untilMs = systemClock.monotonicMs() + withinMs;
  while (!(await condition())) {
    if (systemClock.monotonicMs() > untilMs) throw new Error(`did not come true: ${what}`);
    await systemClock.sleep(10);
  }
}
