// SPDX-License-Identifier: MPL-2.0
// Calling the other end of a version 2 multiplexed connection, from whichever side it was dialled.

import type { ReplyOf, RequestOf, RpcMethod, StreamMethod } from '@serai/api';
import { AppError, type Clock } from '#base';
import type { CallOptions, RpcCaller, RpcStream } from '../caller.ts';
import { deadline } from '../deadline.ts';
import { type MessageLimits, selector } from '../limits.ts';
import { connectionError } from '../wire-error.ts';
import type { YamuxSession } from '../yamux/session.ts';
import type { YamuxStream } from '../yamux/stream.ts';
import { CallChannel } from './call-channel.ts';
import { LivenessProbe } from './liveness-probe.ts';
import { openStream } from './open-stream.ts';

/**
 * Settings for making RPCs over one yamux connection: the number of idle streams to keep, message limits and error
 * prefixing.
 */
export interface MuxConnectionOptions {
  /** Idle streams kept for the next call; the most recent is used first. */
  readonly maxIdleStreams: number;
  readonly limits: MessageLimits;
  /** Errors without a status get the pool's prefix. */
  readonly hop: boolean;
}

/**
 * Options of one RPC made through a connection pool, including whether it may end early to fail over to another server.
 */
export interface PooledCallOptions extends CallOptions {
  /** Whether the call can fail over. It then ends early if the server can't be reached or is unresponsive. */
  readonly canFailOver?: boolean;
  /** See `probeIntervalFactor`. */
  readonly intervalFactor?: number;
}

/** Issues RPC sequence numbers from one counter across all connections, as Go's client does. */
export class SequenceNumbers {
  #next = 1;
  next(): number {
    return this.#next++;
  }
}

/** An RPC client over one multiplexed (yamux) connection, which reuses idle streams. */
export class MuxConnection implements RpcCaller {
  readonly session: YamuxSession;
  readonly #options: MuxConnectionOptions;
  readonly #clock: Clock;
  readonly #numbers: SequenceNumbers;
  readonly #silence: LivenessProbe;
  readonly #idle: CallChannel[] = [];

  constructor(
    options: MuxConnectionOptions,
    dependencies: { session: YamuxSession; clock: Clock; numbers: SequenceNumbers },
  ) {
    this.session = dependencies.session;
    this.#options = options;
    this.#clock = dependencies.clock;
    this.#numbers = dependencies.numbers;
    this.#silence = new LivenessProbe(dependencies);
  }

  /** Streams in use, in either direction. */
  get busyStreams(): number {
    return this.session.streamCount - this.#idle.filter((channel) => channel.reusable).length;
  }

  async call<M extends RpcMethod>(
    method: M,
    args: RequestOf<M>,
    options?: PooledCallOptions,
  ): Promise<ReplyOf<M>> {
    const limit = deadline(this.#clock, options, method.name);
    const endWait = options?.canFailOver ? this.#silence.wait(limit.fail, options.intervalFactor) : undefined;
    try {
      limit.signal.throwIfAborted();
      const channel = this.#takeIdle() ?? (await limit.race(this.#openChannel()));
      try {
        return await channel.call(method, args, { seq: this.#numbers.next(), signal: limit.signal });
      } finally {
        this.#giveBack(channel);
      }
    } catch (error) {
      throw AppError.from(error);
    } finally {
      endWait?.();
      limit.done();
    }
  }

  async stream(
    method: StreamMethod,
    args: Record<string, unknown>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<RpcStream> {
    const stream = await this.#open();
    return await openStream(
      stream,
      { method, args },
      {
        prelude: Buffer.from([selector.streaming]),
        limits: this.#options.limits,
        clock: this.#clock,
        signal: options?.signal,
      },
    );
  }

  async #open(): Promise<YamuxStream> {
    try {
      return await this.session.open();
    } catch (error) {
      // Nothing was sent for this call yet.
      throw connectionError('dial', AppError.from(error).message, { cause: error });
    }
  }

  async #openChannel(): Promise<CallChannel> {
    const stream = await this.#open();
    return new CallChannel(stream, {
      limits: this.#options.limits,
      prelude: Buffer.from([selector.rpc]),
      hop: this.#options.hop,
    });
  }

  #takeIdle(): CallChannel | undefined {
    // The peer is shutting down, so a new call might never get a reply.
    if (!this.session.usable) return undefined;
    for (let channel = this.#idle.pop(); channel; channel = this.#idle.pop()) {
      if (channel.reusable) return channel;
      channel.close();
    }
    return undefined;
  }

  #giveBack(channel: CallChannel): void {
    if (channel.reusable && this.#idle.length < this.#options.maxIdleStreams) this.#idle.push(channel);
    else channel.close();
  }
}
