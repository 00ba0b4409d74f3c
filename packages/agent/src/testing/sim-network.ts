// SPDX-License-Identifier: MPL-2.0
// The simulated network. Every call finishes, either with a reply or with a connection error.

import type { ReplyOf, RequestOf, RpcMethod } from '@serai/api';
import { AppError, type Clock, decodeMsgpack, MsgpackWriter, type Random, writeMsgpack } from '#base';
import {
  type CallOptions,
  connectionError,
  fromWireText,
  type Router,
  type RpcCaller,
  toWireText,
} from '#rpc';
import type { SimTime } from './sim-time.ts';

/** A connection whose other end is silent for this long is closed. Milliseconds. */
export const deadConnectionMs = 40_000;
/** Timeout for dialing an unreachable address, in milliseconds. */
const dialTimeoutMs = 10_000;

/** Loss rate, duplication rate and latency of a simulated network. */
export interface SimNetworkFaults {
  /** Probability that a message is lost, which breaks its connection. */
  loss: number;
  /** Probability that a request is delivered twice. */
  twice: number;
  /** Maximum latency of a message, in milliseconds. */
  delayMs: number;
}

/** Simulated network settings without loss or duplication. */
export const healthyNetwork: SimNetworkFaults = { loss: 0, twice: 0, delayMs: 2 };

/**
 * A simulated server as the simulated test network sees it, from one start until it stops: the RPC router that receives
 * its calls, and the number of that run.
 */
export interface SimEndpoint {
  readonly router: Router;
  /** Counts the server's runs. */
  readonly life: number;
}

/** A call that a simulated server has received and not yet replied to. */
export interface InFlightCall {
  readonly method: string;
  readonly caller: string;
  readonly sinceMs: number;
  /** How long the caller allows it to block. */
  readonly maxWaitMs: number;
}

interface Held extends InFlightCall {
  /** Called when the server dies. */
  readonly breakOff: () => void;
  /** Called when the caller dies. */
  readonly hangUp: () => void;
}

/** The simulated time, random source, and reply and bug callbacks of the simulated RPC network in tests. */
export interface SimNetworkDependencies {
  readonly time: SimTime;
  readonly random: Random;
  /** Called when a reply reaches its caller. */
  readonly onReply: (method: string, caller: string, reply: unknown) => void;
  /** Called when a handler throws something other than an AppError. */
  readonly onBug: (method: string, error: unknown) => void;
  /** Called when the server accepts a caller's connection as that of this node. */
  readonly onBind?: (nodeId: string) => void;
}

/** Carries encoded RPCs between simulated processes, with delay, loss, duplication, reordering and partitions. */
export class SimNetwork {
  faults: SimNetworkFaults = healthyNetwork;
  calls = 0;
  readonly #deps: SimNetworkDependencies;
  readonly #cut = new Set<string>();
  readonly #held = new Set<Held>();
  #endpoint: SimEndpoint | undefined;

  constructor(dependencies: SimNetworkDependencies) {
    this.#deps = dependencies;
  }

  /** Sets the listening server. Undefined means that it died, which breaks all connections. */
  listen(endpoint: SimEndpoint | undefined): void {
    this.#endpoint = endpoint;
    if (endpoint) return;
    const held = [...this.#held];
    this.#held.clear();
    for (const call of held) call.breakOff();
  }

  /** The caller died: its connection ends. */
  hangUp(name: string): void {
    for (const held of [...this.#held]) if (held.caller === name) held.hangUp();
  }

  /** Partitions this caller from the server. */
  cut(name: string): void {
    this.#cut.add(name);
  }
  heal(name?: string): void {
    if (name === undefined) this.#cut.clear();
    else this.#cut.delete(name);
  }
  isCut(name: string): boolean {
    return this.#cut.has(name);
  }
  held(): readonly InFlightCall[] {
    return [...this.#held];
  }

  /** Returns an RPC caller for one run of one process. */
  caller(name: string, clock: Clock & { readonly alive: boolean }): RpcCaller {
    return {
      call: (method, args, options) => this.#call({ name, clock, method, options }, args),
      stream: (method) =>
        Promise.reject(new AppError('unsupported', `${method.name}: no streams in the simulation`)),
    };
  }

  #call<M extends RpcMethod>(from: Sender<M>, args: RequestOf<M>): Promise<ReplyOf<M>> {
    this.calls += 1;
    const bytes = encode(from.method.request, args);
    return new Promise<ReplyOf<M>>((resolve, reject) => {
      new Passage(this, from, {
        bytes,
        resolve: (reply) => {
          this.#deps.onReply(from.method.name, from.name, reply);
          resolve(reply as ReplyOf<M>);
        },
        reject,
      }).start();
    });
  }

  get deps(): SimNetworkDependencies {
    return this.#deps;
  }
  get endpoint(): SimEndpoint | undefined {
    return this.#endpoint;
  }
  hold(held: Held): () => void {
    this.#held.add(held);
    return () => this.#held.delete(held);
  }
  isLost(): boolean {
    return this.faults.loss > 0 && this.#deps.random.float() < this.faults.loss;
  }
  comesTwice(): boolean {
    return this.faults.twice > 0 && this.#deps.random.float() < this.faults.twice;
  }
  delayMs(): number {
    return 0.1 + this.#deps.random.float() * this.faults.delayMs;
  }
}

interface Sender<M extends RpcMethod> {
  readonly name: string;
  readonly clock: Clock & { readonly alive: boolean };
  readonly method: M;
  readonly options: CallOptions | undefined;
}

interface Letter {
  readonly bytes: Buffer;
  readonly resolve: (reply: unknown) => void;
  readonly reject: (error: AppError) => void;
}

/** The round trip of one call. */
class Passage {
  readonly #network: SimNetwork;
  readonly #from: Sender<RpcMethod>;
  readonly #letter: Letter;
  readonly #serverSide = new AbortController();
  #done = false;
  #endDeadline: () => void = () => {};

  constructor(network: SimNetwork, from: Sender<RpcMethod>, letter: Letter) {
    this.#network = network;
    this.#from = from;
    this.#letter = letter;
  }

  start(): void {
    const { options, clock, method, name } = this.#from;
    const { time } = this.#network.deps;
    this.#watchCaller();
    if (this.#done) return;
    const endpoint = this.#network.endpoint;
    if (this.#network.isCut(name)) {
      this.#fail(dialTimeoutMs, connectionError('dial', 'dial tcp: i/o timeout'));
      return;
    }
    if (!endpoint) {
      this.#fail(1, connectionError('dial', 'dial tcp: connect: connection refused'));
      return;
    }
    const { timeoutMs } = options ?? {};
    if (timeoutMs !== undefined) {
      const timer = clock.after(timeoutMs, () =>
        this.#end(() =>
          this.#letter.reject(new AppError('timeout', `${method.name}: no answer within ${timeoutMs} ms`)),
        ),
      );
      this.#endDeadline = () => timer.cancel();
    }
    const times = this.#network.comesTwice() ? 2 : 1;
    for (let i = 0; i < times; i++) {
      const delayMs = this.#network.delayMs() * (1 + i * 4);
      time.after(delayMs, () => {
        // A user who has had an answer doesn't send a job again, which would undo a later stop.
        if (i === 0 || !this.#done || !method.name.startsWith('Job.')) this.#arrive(endpoint);
      });
    }
  }

  #watchCaller(): void {
    const { signal } = this.#from.options ?? {};
    if (!signal) return;
    const onAbort = (): void => {
      const { time } = this.#network.deps;
      this.#end(() =>
        this.#letter.reject(new AppError('canceled', `${this.#from.method.name}: canceled by the caller`)),
      );
      time.after(this.#network.delayMs(), () => this.#serverSide.abort(gone()));
    };
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort, { once: true, signal: this.#serverSide.signal });
  }

  /** The request is at the server. */
  #arrive(endpoint: SimEndpoint): void {
    if (this.#isStopped(endpoint)) return;
    const { method } = this.#from;
    const route = endpoint.router.find(method.name);
    if (route) void this.#serve(endpoint, route.handler);
    else this.#fail(1, fromWireText(endpoint.router.explainUnknown(method.name)));
  }

  async #serve(endpoint: SimEndpoint, handler: (args: unknown, context: never) => unknown): Promise<void> {
    const { method } = this.#from;
    const { deps } = this.#network;
    const release = this.#hold();
    const context = {
      origin: 'network',
      remoteAddress: '192.0.2.1',
      signal: this.#serverSide.signal,
      bindNode: (nodeId: string) => deps.onBind?.(nodeId),
    };
    let answer: { bytes: Buffer } | { error: string };
    try {
      const args = decodeMsgpack(method.request, this.#letter.bytes);
      answer = { bytes: encode(method.reply, await handler(args, context as never)) };
    } catch (error) {
      if (!(error instanceof AppError)) deps.onBug(method.name, error);
      answer = { error: toWireText(AppError.from(error)) };
    } finally {
      release();
    }
    if (this.#network.endpoint !== endpoint) return;
    deps.time.after(this.#network.delayMs(), () => this.#answer(endpoint, answer));
  }

  #hold(): () => void {
    const { name, method } = this.#from;
    const request = decodeMsgpack(method.request, this.#letter.bytes) as {
      MinQueryIndex?: number;
      MaxQueryTime?: number;
    };
    const blocks = (request.MinQueryIndex ?? 0) > 0;
    const maxWaitMs = blocks ? (request.MaxQueryTime ?? 0) / 1e6 || 300_000 : 0;
    return this.#network.hold({
      method: method.name,
      caller: name,
      sinceMs: this.#network.deps.time.nowMs,
      maxWaitMs,
      breakOff: () => this.#fail(1, connectionError('lost', 'EOF')),
      hangUp: () => this.#serverSide.abort(gone()),
    });
  }

  /** Delivers the reply to the caller. */
  #answer(endpoint: SimEndpoint, answer: { bytes: Buffer } | { error: string }): void {
    if (this.#done || this.#isStopped(endpoint)) return;
    const { method } = this.#from;
    if ('error' in answer) {
      const { error } = answer;
      this.#end(() => this.#letter.reject(fromWireText(error, { hop: true })));
    } else {
      const reply = decodeMsgpack(method.reply, answer.bytes);
      this.#end(() => this.#letter.resolve(reply));
    }
  }

  /** Fails the call and returns true if the server is gone, the caller is partitioned, or the message is lost. */
  #isStopped(endpoint: SimEndpoint): boolean {
    if (this.#network.endpoint !== endpoint) this.#fail(1, connectionError('lost', 'EOF'));
    else if (this.#network.isCut(this.#from.name))
      this.#fail(deadConnectionMs, connectionError('lost', 'i/o timeout'));
    else if (this.#network.isLost()) this.#fail(50, connectionError('lost', 'connection reset by peer'));
    else return false;
    return true;
  }

  #fail(afterMs: number, error: AppError): void {
    this.#network.deps.time.after(afterMs, () => {
      this.#end(() => this.#letter.reject(error));
      this.#serverSide.abort(gone());
    });
  }

  /** Settles the call once, and only if the caller is still alive. */
  #end(notify: () => void): void {
    if (this.#done) return;
    this.#done = true;
    this.#endDeadline();
    if (this.#from.clock.alive) notify();
  }
}

function gone(): AppError {
  return new AppError('canceled', 'the caller is gone');
}

function encode(schema: Parameters<typeof writeMsgpack>[1], value: unknown): Buffer {
  const writer = new MsgpackWriter();
  writeMsgpack(writer, schema, value);
  return writer.finish();
}
