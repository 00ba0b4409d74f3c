// SPDX-License-Identifier: MPL-2.0
// The leader's end of an order: a streaming request that has a node back up, restore or move volumes.

import {
  BackupFrame,
  BackupOrder,
  type BackupOrderResult,
  ClientBackup_Run,
  make,
  type Node,
  OrderedVolume,
} from '@serai/api';
import { repositoryAt } from '#backup';
import { AppError, Notifier, retry } from '#base';
import { isNomadNode } from '#model';
import { frameError, type RpcStream } from '#rpc';
import type { BackupSourceRow } from '#state';
import { streamNode } from '../cluster/to-node.ts';
import type { StepProgress } from '../operations/kind.ts';
import type { BackupContext } from './context.ts';
import type { BackupRun } from './operation.ts';
import { redactTarget } from './redact.ts';
import type { TargetSecrets } from './target.ts';

/** Timeout in milliseconds for a node that backs up, restores or moves a volume to report progress. After it, the operation fails. */
const nodeSilenceTimeoutMs = 120_000;
/** Maximum number of times that a backup, a rehearsal, or a step of a restore or move is repeated because the connection to a node broke. */
const maxReconnections = 3;
const reconnectMs = 1_000;

/** The context, options and callbacks of a backup request to a node. */
interface OrderCall {
  readonly context: BackupContext;
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: StepProgress) => void;
  /** Whether to wait for a node that is down, too. One that only does not respond is always waited for. */
  readonly awaitsReturn?: boolean;
  /** Receives snapshots that don't count, and that the node may be unable to remove. */
  readonly onDiscarded?: (results: readonly BackupOrderResult[]) => Promise<void>;
  /** The node waits until the result settles. */
  readonly onPayload?: (payload: Uint8Array) => Promise<void>;
}

/** Returns the options with which an operation sends a backup request to a node, and shows its progress under `name`. */
export const orderCall = ({ context, signal, report }: BackupRun, name: string): OrderCall => ({
  context,
  signal,
  onProgress: (progress) => report(name, progress),
});

/** Whether a backup request failed because the connection to its node broke, as when a server between them stops. */
export const isConnectionLost = (error: unknown): boolean =>
  AppError.from(error).context['isConnectionLost'] === true;

/** Repeats work whose connection to a node breaks, as it does when the node's agent is upgraded. */
export const whileReconnecting = <T>(
  { context, signal }: Pick<OrderCall, 'context' | 'signal'>,
  work: () => Promise<T>,
): Promise<T> =>
  retry(
    { clock: context.clock, signal },
    { everyMs: reconnectMs, retries: maxReconnections, when: isConnectionLost },
    work,
  );

/** Describes a volume in a backup request to a node. With `secrets`, it includes its repository's path and password. */
export function orderedVolume(row: BackupSourceRow, secrets?: TargetSecrets): OrderedVolume {
  const { ID, Kind, Namespace, Name, Repository, Database } = row;
  const access = secrets && { Repository, Password: repositoryAt(secrets, Repository).password.reveal() };
  return make(OrderedVolume, { ID, Kind, Namespace, Name, ...(Database && { Database }), ...access });
}

function unreachableError(node: Node, cause: unknown): AppError {
  const what = isNomadNode(node) ? 'runs Nomad, which has no backups' : 'does not respond';
  return new AppError('unavailable', `node ${node.Name} ${what}: ${AppError.from(cause).message}`, { cause });
}

/** A backup, restore or move request that a node is carrying out. Disposing it cancels what is left. */
export class NodeOrder {
  readonly #stream: RpcStream;
  readonly #changed = new Notifier();
  readonly #signals = new Map<string, BackupFrame>();
  readonly #reading: Promise<void>;
  #failure: AppError | undefined;
  #fault = '';
  #isRejected = false;

  private constructor(stream: RpcStream, nodeName: string, call: OrderCall, { Target }: BackupOrder) {
    this.#stream = stream;
    this.#reading = this.#read(call).then((reason) => {
      const { code, message } = AppError.from(reason);
      // A relayed archive can also fail at the node that receives it.
      const text = message.startsWith('node ') ? message : `node ${nodeName}: ${message}`;
      const isLost = code === 'unavailable' && !this.#isRejected && this.#fault === '';
      const context = {
        backupFault: this.#fault,
        isConnectionLost: isLost,
        ...(text === message && AppError.from(reason).context),
      };
      this.#failure = new AppError(code, redactTarget(text, Target?.URL ?? ''), { context });
      this.#changed.notify();
    });
  }

  /** Sends a backup request to its node. @throws AppError if the node can't be reached */
  static async start(
    order: Partial<BackupOrder> & { readonly NodeID: string },
    call: OrderCall,
  ): Promise<NodeOrder> {
    const { context, signal, onProgress, awaitsReturn } = call;
    const args = make(BackupOrder, { ...order, Region: context.options.region });
    const method = ClientBackup_Run;
    for (let waitedMs = 0; ; waitedMs += reconnectMs) {
      const node = context.store.snapshot().node(order.NodeID);
      if (!node || (['down', 'disconnected'].includes(node.Status) && !awaitsReturn)) {
        const what = node
          ? `node ${node.Name} is ${node.Status}`
          : `node ${order.NodeID.slice(0, 8)} is no longer in the cluster`;
        throw new AppError('unavailable', what);
      }

      try {
        const request = { nodeId: node.ID, from: method, to: method, args, rpc: { signal } };
        return new NodeOrder(await streamNode(context, request), node.Name, call, args);
      } catch (cause) {
        if (isNomadNode(node) || waitedMs >= nodeSilenceTimeoutMs) throw unreachableError(node, cause);
        onProgress?.({ Step: `waiting until node ${node.Name} responds or is marked down` });
      }
      await context.clock.sleep(reconnectMs, signal);
    }
  }

  /** Sends a backup request to its node, waits until it is done, and returns its results. */
  static async carryOut(...of: Parameters<typeof NodeOrder.start>): Promise<readonly BackupOrderResult[]> {
    using order = await NodeOrder.start(...of);
    return await order.until('done');
  }

  async send(frame: Partial<BackupFrame>): Promise<void> {
    try {
      await this.#stream.send(make(BackupFrame, frame));
    } catch (error) {
      // The node's last frame says why it stopped reading.
      await this.#reading;
      throw this.#failure ?? error;
    }
  }

  /** Waits for a signal of the node, and returns the results that came with it. */
  async until(signal: 'staged' | 'done'): Promise<readonly BackupOrderResult[]> {
    for (;;) {
      const frame = this.#signals.get(signal);
      if (frame) return frame.Results ?? [];
      if (this.#failure) throw this.#failure;
      await this.#changed.next();
    }
  }

  [Symbol.dispose](): void {
    this.#stream.close();
  }

  /** Handles the node's frames until the stream ends or is silent, and returns the error for anyone who still waits. */
  async #read({ context, signal, onProgress, onPayload, onDiscarded }: OrderCall): Promise<unknown> {
    const { clock } = context;
    const ended = Promise.withResolvers<unknown>();
    const onAbort = (): void => ended.resolve(signal.reason);

    let lastFrameMs = clock.monotonicMs();
    const timer = clock.every(nodeSilenceTimeoutMs / 10, () => {
      if (clock.monotonicMs() - lastFrameMs > nodeSilenceTimeoutMs)
        ended.resolve(new AppError('timeout', 'it stopped responding'));
    });

    const readAll = async (): Promise<unknown> => {
      for await (const each of this.#stream.frames()) {
        const frame = each as BackupFrame;
        const error = frameError(each);
        this.#isRejected = error !== undefined;
        if (error) return error;
        lastFrameMs = clock.monotonicMs();
        if (frame.Payload?.length) await onPayload?.(frame.Payload);
        if (frame.Signal === 'discarded') await onDiscarded?.(frame.Results ?? []);
        if (frame.Reason) this.#fault = frame.Reason;
        if (frame.Progress) onProgress?.(frame.Progress);
        if (frame.Signal) this.#signals.set(frame.Signal, frame);
        this.#changed.notify();
      }
      return new AppError('unavailable', 'the connection to it was lost');
    };

    signal.addEventListener('abort', onAbort, { once: true });
    try {
      if (signal.aborted) onAbort();
      return await Promise.race([readAll().catch((error: unknown) => error), ended.promise]);
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', onAbort);
      this.#stream.close();
    }
  }
}
