// SPDX-License-Identifier: MPL-2.0
// A node's connection as the server uses it for calls and streams to that node. It shares the network's faults.

import type { ReplyOf, RequestOf, RpcMethod, StreamMethod } from '@serai/api';
import { unlessAborted } from '#base';
import { type CallOptions, connectionError, type RpcCaller, type RpcStream } from '#rpc';
import { deadConnectionMs, type ProcessClock } from '#testing';
import type { Agent } from '../machine.ts';

export class Link implements RpcCaller {
  readonly #agent: Agent;
  readonly #node: RpcCaller;
  readonly #server: ProcessClock;
  readonly #broken = new AbortController();
  #heardMs: number;

  constructor(agent: Agent, node: RpcCaller, server: ProcessClock) {
    this.#agent = agent;
    this.#node = node;
    this.#server = server;
    this.#heardMs = server.monotonicMs();
  }

  /** Returns whether it is open, and breaks it if either end is gone. Call it every few seconds. */
  check(): boolean {
    const { machine, clock } = this.#agent;
    if (!machine.deps.network.isCut(machine.name)) this.#heardMs = clock.monotonicMs();
    if (!clock.alive || !this.#server.alive || clock.monotonicMs() - this.#heardMs > deadConnectionMs)
      this.#break();
    return !this.#broken.signal.aborted;
  }

  call<M extends RpcMethod>(method: M, args: RequestOf<M>, options?: CallOptions): Promise<ReplyOf<M>> {
    const reply = this.#cross()
      .then(() => this.#node.call(method, args))
      .finally(() => this.#cross());
    return options?.signal ? unlessAborted(reply, options.signal) : reply;
  }

  async stream(method: StreamMethod, args: Record<string, unknown>): Promise<RpcStream> {
    await this.#cross();
    const remote = await this.#node.stream(method, args, { signal: this.#broken.signal });
    const close = (): void => remote.close();
    return {
      send: (frame) => this.#cross().then(() => remote.send(frame)),
      frames: () => this.#frames(remote),
      close: () => void this.#cross().then(close, close),
    };
  }

  async *#frames(remote: RpcStream): AsyncGenerator<unknown> {
    for await (const frame of remote.frames()) {
      await this.#cross();
      yield frame;
    }
    await this.#cross();
  }

  #break(): void {
    this.#broken.abort(connectionError('lost', 'EOF'));
  }

  /** Resolves when a message has arrived. A dead server learns nothing more. */
  async #cross(): Promise<void> {
    const { name, deps } = this.#agent.machine;
    const { network } = deps;
    await this.#server.sleep(network.delayMs());
    if (network.isLost()) this.#break();
    while (this.check() && network.isCut(name)) await this.#server.sleep(1_000);
    this.#broken.signal.throwIfAborted();
  }
}
