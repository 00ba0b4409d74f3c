// SPDX-License-Identifier: MPL-2.0
// A node's end of the stream on which it carries out an order: the leader's request to back up, restore or move volumes.

import {
  BackupFrame,
  type BackupOrder,
  type BackupOrderResult,
  make,
  OperationProgress,
  type OrderedVolume,
} from '@serai/api';
import { backupFaultOf, type Repository, type ResticProgress } from '#backup';
import { AppError, type Clock, must, Secret, unlessAborted } from '#base';
import type { RpcStream } from '#rpc';

/** A backup, restore or move request of the leader that this node is carrying out. */
export interface RunningOrder {
  readonly order: BackupOrder;
  readonly signal: AbortSignal;
  readonly send: (frame: Partial<BackupFrame>) => Promise<void>;
  /** Begins a step, and returns the function that reports its progress. */
  readonly step: (text: string) => ResticProgress;
}

/** A running request with its connection to the leader. */
export interface Session extends RunningOrder {
  readonly volume: OrderedVolume;
  readonly receive: () => Promise<BackupFrame>;
  readonly cancel: (reason: unknown) => void;
}

/** Interval in milliseconds at which the leader gets new progress, or else an empty frame. */
const progressMs = 500;

/** Returns the restic repository of a volume in the leader's request. */
export const repositoryOf = (
  { Target }: BackupOrder,
  { Repository, Password }: OrderedVolume,
): Repository => ({
  target: Target,
  path: Repository,
  password: new Secret(Password),
});

/** Runs `work` for a request of the leader, and streams back its progress and its results, or the reason of its failure. */
export async function serveOrder(
  order: BackupOrder,
  { stream, clock, gone }: { readonly stream: RpcStream; readonly clock: Clock; readonly gone: AbortSignal },
  work: (session: Session) => Promise<BackupOrderResult[]>,
): Promise<void> {
  const volume = must(order.Volumes?.[0], 'volume of the order');
  const canceled = new AbortController();
  const cancel = (reason: unknown): void => canceled.abort(reason);
  const signal = AbortSignal.any([gone, canceled.signal]);
  const send: Session['send'] = (frame) => unlessAborted(stream.send(make(BackupFrame, frame)), signal);
  const frames = stream.frames()[Symbol.asyncIterator]();
  const receive = async (): Promise<BackupFrame> => {
    const next = await unlessAborted(frames.next(), signal);
    if (next.done) throw new AppError('canceled', 'the leader canceled the operation');
    return next.value as BackupFrame;
  };

  let Progress = make(OperationProgress, { Step: 'starting' });
  const step: Session['step'] = (Step) => {
    Progress = make(OperationProgress, { Step });
    return (DoneBytes, TotalBytes, DoneFiles = 0) => {
      Progress = { Name: '', Step, DoneBytes, TotalBytes, DoneFiles };
    };
  };
  let reported = '';
  let isReporting = false;
  const timer = clock.every(progressMs, () => {
    if (isReporting) return;
    isReporting = true;
    const before = reported;
    reported = JSON.stringify(Progress);
    send(reported === before ? {} : { Progress }).then(() => {
      isReporting = false;
    }, cancel);
  });

  try {
    await send({
      Signal: 'done',
      Results: await work({ order, volume, signal, send, receive, step, cancel }),
    });
  } catch (thrown) {
    const error: unknown = signal.aborted ? signal.reason : thrown;
    const Reason = backupFaultOf(error);
    if (Reason) await stream.send(make(BackupFrame, { Reason })).catch(() => {});
    throw error;
  } finally {
    timer.cancel();
  }
}

/** Yields the payloads that the leader relays. They end only with its `end` signal. */
export async function* payloadsOf({ receive, step }: Session): AsyncGenerator<Uint8Array> {
  const report = step('receiving');
  let bytes = 0;
  for (let frame = await receive(); frame.Signal !== 'end'; frame = await receive()) {
    if (!frame.Payload) continue;
    bytes += frame.Payload.length;
    report(bytes, 0);
    yield frame.Payload;
  }
}

/** Returns a function that sends payloads to the leader, and counts them as progress. */
export function payloadSender({ send, step }: Session): (payload: Uint8Array) => Promise<void> {
  const report = step('sending');
  let bytes = 0;
  return async (Payload) => {
    await send({ Payload });
    bytes += Payload.length;
    report(bytes, 0);
  };
}

/** Tells the leader that the data is staged, and waits for its commit. @throws AppError if it sends anything else */
export async function awaitCommit({ send, receive }: Session): Promise<void> {
  await send({ Signal: 'staged' });
  if ((await receive()).Signal !== 'commit') throw new AppError('canceled', 'the leader did not commit');
}
