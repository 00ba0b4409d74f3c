// SPDX-License-Identifier: MPL-2.0
// The leader's notification duties: queues a message when problems begin or end, and delivers each target's queue in order.

import { AppError, backoffMs, type TaskSet } from '#base';
import { AlertTracker, DeliveryError, sendNotification } from '#notify';
import {
  type NotifyMessageRow,
  type NotifyTargetRow,
  queuedNotifications,
  queueNotification,
  recordDelivery,
} from '#state';
import { AlertSources, isDeploymentAlertUnresolved } from './alert-sources.ts';
import type { NotifyContext } from './context.ts';
import { receiverOf } from './receivers.ts';

/** Pauses between the attempts to deliver a notification. */
const retryBackoff = { minMs: 2_000, maxMs: 300_000 } as const;
/** Age in milliseconds at which a notification is dropped if another attempt fails. */
const maxNotificationAgeMs = 24 * 3_600_000;

/** What the leader keeps in memory for one version of a target. */
interface TargetProgress {
  readonly modifyIndex: number;
  readonly tracker: AlertTracker;
  failures: number;
  retryAtMs: number;
}

/** Sends notifications while this server leads. Without targets it does nothing and holds nothing. */
export class NotificationService {
  readonly #context: NotifyContext;
  #sources: AlertSources | undefined;
  #progress = new Map<string, TargetProgress>();
  /** Names of the background steps in progress. */
  readonly #busy = new Set<string>();

  constructor(context: NotifyContext) {
    this.#context = context;
  }

  /** Forgets the timers, which are valid only within one leadership term. */
  reset(): void {
    this.#progress.clear();
    this.#sources?.reset();
  }

  /** Call it about once a second. Its background work ends with `tasks`. */
  tick(tasks: TaskSet): void {
    const targets = this.#trackTargets();
    if (targets.length === 0) return;
    this.#sources ??= new AlertSources(this.#context);
    const sources = this.#sources;
    if (targets.some(({ Namespaces }) => !Namespaces?.length))
      this.#step(tasks, 'refresh', (signal) => sources.refresh(signal));
    this.#step(tasks, 'examine', async (signal) => {
      await sources.catchUp();
      if (!signal.aborted) this.#queueChanges(tasks, sources);
    });
  }

  /** Returns the current targets, and keeps the progress of only those. */
  #trackTargets(): NotifyTargetRow[] {
    const targets = [...this.#context.store.snapshot().list('notifyTargets')];
    this.#progress = new Map(targets.map((target) => [target.Name, this.#progressOf(target)]));
    return targets;
  }

  #queueChanges(tasks: TaskSet, sources: AlertSources): void {
    const { store, clock, writes, random } = this.#context;
    const alerts = sources.current(store.snapshot());
    for (const target of this.#trackTargets()) {
      this.#step(tasks, `queue ${target.Name}`, async () => {
        const due = this.#progressOf(target).tracker.next(alerts, target, clock.monotonicMs());
        if (!due) return;
        const message = {
          ID: random.uuid(),
          CreateMs: clock.nowMs(),
          Alerts: due.changes,
          Announced: due.announced,
        };
        await writes.write('queue notification', (tx) => queueNotification(tx, target, message));
        this.#deliverNext(tasks, target.Name);
      });
      this.#deliverNext(tasks, target.Name);
    }
  }

  #progressOf({ Name, ModifyIndex }: NotifyTargetRow): TargetProgress {
    const known = this.#progress.get(Name);
    if (known?.modifyIndex === ModifyIndex) return known;
    const tracker = new AlertTracker((alert) =>
      isDeploymentAlertUnresolved(this.#context.store.snapshot(), alert),
    );
    return { modifyIndex: ModifyIndex, tracker, failures: 0, retryAtMs: 0 };
  }

  /** Runs a step in the background, unless it is still running from an earlier tick. */
  #step(tasks: TaskSet, name: string, work: (signal: AbortSignal) => Promise<void>): void {
    if (this.#busy.has(name)) return;
    this.#busy.add(name);
    tasks.run(`notifications: ${name}`, (signal) => work(signal).finally(() => this.#busy.delete(name)));
  }

  #deliverNext(tasks: TaskSet, name: string): void {
    const state = this.#context.store.snapshot();
    const target = state.get('notifyTargets', name);
    const [message] = queuedNotifications(state, name);
    if (target && message && this.#progressOf(target).retryAtMs <= this.#context.clock.monotonicMs())
      this.#step(tasks, `deliver ${name}`, (signal) => this.#deliver(target, message, signal));
  }

  async #deliver(target: NotifyTargetRow, message: NotifyMessageRow, signal: AbortSignal): Promise<void> {
    const { keyring, clock, writes, options, log, metrics } = this.#context;
    const progress = this.#progressOf(target);
    let result: Parameters<typeof recordDelivery>[2];
    try {
      await sendNotification(
        receiverOf(keyring, target),
        { ...message, Region: options.region },
        { clock, signal },
      );
      progress.failures = 0;
      result = { sentAt: clock.nowIso() };
    } catch (cause) {
      signal.throwIfAborted();
      const error = cause instanceof DeliveryError ? cause : new DeliveryError(AppError.from(cause).message);
      const waitMs = Math.max(
        backoffMs(retryBackoff, progress.failures++),
        Math.min(error.retryAfterMs, retryBackoff.maxMs),
      );
      progress.retryAtMs = clock.monotonicMs() + waitMs;
      result = {
        error: error.message,
        givesUp: error.isPermanent || clock.nowMs() - message.CreateMs > maxNotificationAgeMs,
      };
      log.warn('failed to send a notification', {
        target: target.Name,
        error: error.message,
        dropped: result.givesUp,
      });
    }
    const outcome = 'sentAt' in result ? 'sent' : result.givesUp ? 'dropped' : 'failed';
    metrics.incr('nomad.notify.deliveries', 1, { target: target.Name, outcome });
    await writes.write('record notification', (tx) => recordDelivery(tx, message, result));
  }
}
