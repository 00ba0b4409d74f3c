// SPDX-License-Identifier: MPL-2.0
// Follows what the servers say about who may connect to this node: the nodes' addresses, and the rules for others.

import { Ingress_GetNodeAddresses, make, type Node } from '@serai/api';
import { AppError, backoffMs, type Clock, type Logger, TaskSet } from '#base';
import type { IncomingView } from '#network';
import type { RpcCaller } from '#rpc';

/** Maximum wait in milliseconds of a client's blocking query for the nodes' addresses. */
const maxAddressesWaitMs = 300_000;
/** Number of addresses from which a client pauses between its queries, for a millisecond per address. */
const manyAddresses = 100;
/** Nomad's servers never respond, so the pauses grow long. */
const retryBackoff = { minMs: 200, maxMs: 15_000 };

/** Asks the servers once for the addresses that may reach guarded ports. @throws AppError `unavailable` */
export async function fetchNodeAddresses(
  rpc: RpcCaller,
  { region, node, signal }: { readonly region: string; readonly node: Node; readonly signal: AbortSignal },
): Promise<readonly string[]> {
  const args = make(Ingress_GetNodeAddresses.request, {
    Region: region,
    NodeID: node.ID,
    AuthToken: node.SecretID,
  });
  try {
    return (await rpc.call(Ingress_GetNodeAddresses, args, { signal })).Addresses ?? [];
  } catch (error) {
    signal.throwIfAborted();
    throw new AppError(
      'unavailable',
      `failed to get the addresses of the nodes from the servers: ${AppError.from(error).message}`,
    );
  }
}

/** What a client needs to ask the servers who may connect to it. */
interface IncomingFeedDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: () => Node;
  readonly registered: (signal: AbortSignal) => Promise<void>;
  readonly apply: (view: IncomingView) => Promise<void>;
}

/** Follows who may connect to this node. */
export class IncomingFeed {
  readonly #region: string;
  readonly #deps: IncomingFeedDependencies;
  readonly #work: TaskSet;
  readonly #first = Promise.withResolvers<void>();

  constructor(region: string, dependencies: IncomingFeedDependencies) {
    this.#region = region;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  /** Resolves after the first attempt to ask the servers. */
  get attempted(): Promise<void> {
    return this.#first.promise;
  }

  start(): void {
    this.#work.run('incoming rules', (signal) => this.#follow(signal).finally(this.#first.resolve));
  }

  stop(): Promise<void> {
    return this.#work.stop();
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { rpc, clock, log, node, registered, apply } = this.#deps;
    await registered(signal);
    for (let Digest = '', failures = 0; ; ) {
      try {
        const args = make(Ingress_GetNodeAddresses.request, {
          Region: this.#region,
          NodeID: node().ID,
          AuthToken: node().SecretID,
          Digest,
          MaxQueryTime: maxAddressesWaitMs * 1e6,
        });
        const reply = await rpc.call(Ingress_GetNodeAddresses, args, {
          signal,
          timeoutMs: 2 * maxAddressesWaitMs,
        });
        if (reply.Digest !== Digest)
          await apply({ nodes: reply.Addresses ?? [], rules: reply.Rules ?? undefined });
        [Digest, failures] = [reply.Digest, 0];
        this.#first.resolve();
        // Each new node changes the reply to all others, so those of a large cluster take changes in batches.
        const count = reply.Addresses?.length ?? 0;
        if (count > manyAddresses) await clock.sleep(count, signal);
      } catch (error) {
        if (signal.aborted) throw error;
        this.#first.resolve();
        log.debug('failed to get the addresses of the nodes', { error });
        await clock.sleep(backoffMs(retryBackoff, failures++), signal);
      }
    }
  }
}
