// SPDX-License-Identifier: MPL-2.0
// In-process RPCs: the same handlers and errors, without encoding or a socket.

import { make, type ReplyOf, type RequestOf, type RpcMethod, type StreamMethod } from '@serai/api';
import { AppError, type Clock, type Logger, TaskSet } from '#base';
import type { CallOptions, RpcCaller, RpcStream } from '../caller.ts';
import type { RpcContext } from '../context.ts';
import { canceled, deadline } from '../deadline.ts';
import type { NodeConnections } from '../node-connections.ts';
import { explainUnknownStream, type Router } from '../router.ts';
import { runStreamHandler } from '../stream-failure.ts';
import { localStream } from './local-stream.ts';

/** Options of the in-process RPC client: how a server calls back to the client agent in the same process. */
export interface LocalCallerOptions {
  /** The caller for reverse RPCs to the client in this process. */
  readonly reverse?: RpcCaller;
}

/**
 * What the in-process RPC client needs: the table of RPC handlers, a clock, a logger and the server's node connections.
 */
export interface LocalCallerDependencies {
  readonly router: Router;
  readonly clock: Clock;
  readonly log: Logger;
  /** The server's registry; without it `bindNode` does nothing. */
  readonly nodes?: NodeConnections;
}

/** An RPC client that invokes this agent's own RPC handlers directly, without a network connection. */
export class LocalCaller implements RpcCaller {
  readonly #reverse: RpcCaller | undefined;
  readonly #dependencies: LocalCallerDependencies;
  readonly #streams: TaskSet;
  #boundNode: string | undefined;
  #unbind: (() => void) | undefined;

  constructor(options: LocalCallerOptions, dependencies: LocalCallerDependencies) {
    this.#reverse = options.reverse;
    this.#dependencies = dependencies;
    this.#streams = new TaskSet(dependencies.log);
  }

  async call<M extends RpcMethod>(method: M, args: RequestOf<M>, options?: CallOptions): Promise<ReplyOf<M>> {
    const { router, clock } = this.#dependencies;
    const route = router.find(method.name);
    if (!route) throw new AppError('unsupported', router.explainUnknown(method.name));
    // Fast path: non-blocking reads finish immediately, so they use the caller's signal without a deadline.
    if (options?.signal?.aborted === false && options.timeoutMs === undefined && isPlainRead(method, args)) {
      try {
        const reply = await route.handler(args, this.#context(options.signal, options));
        options.signal.throwIfAborted();
        return reply as ReplyOf<M>;
      } catch (error) {
        throw options.signal.aborted ? canceled(method.name, options.signal.reason) : AppError.from(error);
      }
    }
    const limit = deadline(clock, options, method.name);
    try {
      limit.signal.throwIfAborted();
      const reply = route.handler(args, this.#context(limit.signal, options));
      return (await limit.race(reply)) as ReplyOf<M>;
    } catch (error) {
      throw AppError.from(error);
    } finally {
      limit.done();
    }
  }

  async stream(
    method: StreamMethod,
    args: Record<string, unknown>,
    options?: Pick<CallOptions, 'signal' | 'onPermission'>,
  ): Promise<RpcStream> {
    const route = this.#dependencies.router.findStream(method.name);
    if (!route) throw new AppError('unsupported', explainUnknownStream(method.name));
    if (options?.signal?.aborted) throw new AppError('canceled', `${method.name}: canceled by the caller`);
    const { caller, callee, callerGone } = localStream();
    options?.signal?.addEventListener('abort', () => caller.close(), { once: true, signal: callerGone });
    const full = make(method.request, args);
    this.#streams.run(method.name, async (stopping) => {
      const signal = AbortSignal.any([callerGone, stopping]);
      await runStreamHandler(route, { args: full, stream: callee, context: this.#context(signal, options) });
    });
    return caller;
  }

  /** Ends the open streams and unbinds the node. */
  async stop(): Promise<void> {
    this.#unbind?.();
    this.#unbind = undefined;
    await this.#streams.stop();
  }

  #context(signal: AbortSignal, options: Pick<CallOptions, 'onPermission'> = {}): RpcContext {
    const { onPermission } = options;
    return {
      origin: 'local',
      remoteAddress: '',
      signal,
      bindNode: (nodeId) => this.#bind(nodeId),
      onPermission,
    };
  }

  #bind(nodeId: string): void {
    const { nodes } = this.#dependencies;
    if (!nodes || !this.#reverse || this.#boundNode !== undefined) return;
    this.#boundNode = nodeId;
    this.#unbind = nodes.bind(nodeId, this.#reverse);
  }
}

function isPlainRead(method: RpcMethod, args: unknown): boolean {
  return method.effect === 'read' && (args as { readonly MinQueryIndex?: number }).MinQueryIndex === 0;
}
