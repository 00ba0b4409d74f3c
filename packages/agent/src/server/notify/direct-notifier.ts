// SPDX-License-Identifier: MPL-2.0
// Alerts that can't be queued in the state: a server without a quorum, and a leader that can't write. Any server sends
// them from memory, to the targets in its own copy of the state.

import type { AnnouncedAlert } from '@serai/api';
import { TaskSet } from '#base';
import { type Alert, AlertTracker, isPingTarget, type Notification } from '#notify';
import type { NotifyTargetRow } from '#state';
import { etcdCondition } from '../cluster/leadership/self-check.ts';
import { type Issue, toAttentionItem } from '../overview/attention/issue.ts';
import { oneIssuePerMachine } from '../overview/attention/machines.ts';
import { regionServerIssues } from '../overview/attention/sources.ts';
import { alertKey } from './alert-sources.ts';
import type { NotifyContext } from './context.ts';
import { activeTargets, attemptDelivery, type Retry } from './delivery.ts';

/** Interval at which a failing server looks for due alerts, in milliseconds. */
const tickMs = 1_000;
/** How long a server must lack a quorum before it sends an alert, in milliseconds. An election takes less. */
const noQuorumGraceMs = 10_000;
/** How long a leader's own failure may stay unqueued, in milliseconds. Grouping delays a message by less. */
const unqueuedGraceMs = 30_000;

type Message = Omit<Notification, 'Region'>;

interface TargetProgress extends Retry {
  readonly tracker: AlertTracker;
  /** What the target has received. */
  announced: readonly AnnouncedAlert[];
  /** The last message that could not be delivered. It keeps its ID for as long as it says the same. */
  failed: Message | undefined;
  isSending: boolean;
}

/** Sends this server's own failures while no leader can. It runs only from such a failure until that is resolved. */
export class DirectNotifier {
  readonly #context: NotifyContext;
  readonly #tasks: TaskSet;
  #progress = new Map<string, TargetProgress>();
  #isRunning = false;
  #unsubscribe = (): void => {};

  constructor(context: NotifyContext) {
    this.#context = context;
    this.#tasks = new TaskSet(context.log);
  }

  async start(): Promise<void> {
    this.#unsubscribe = this.#context.conditions.onChange(() => this.#wake());
    this.#wake();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#tasks.stop();
  }

  get #hasWork(): boolean {
    return (
      this.#context.conditions.list.some(({ kind }) => kind === 'failure') ||
      [...this.#progress.values()].some(({ announced, isSending }) => announced.length > 0 || isSending)
    );
  }

  #wake(): void {
    if (this.#isRunning || !this.#hasWork) return;
    this.#isRunning = true;
    this.#tasks.run('direct notifications', async (signal) => {
      try {
        while (this.#hasWork) {
          await this.#context.clock.sleep(tickMs, signal);
          this.#tick();
        }
      } finally {
        this.#progress.clear();
        this.#isRunning = false;
      }
    });
  }

  #tick(): void {
    const { store, options } = this.#context;
    const state = store.snapshot();
    const alerts = oneIssuePerMachine(state, regionServerIssues(this.#context, state))
      .filter(({ id, severity }) => id === options.serverId && severity === 'high')
      .map((issue) => ({ key: alertKey(issue), item: toAttentionItem(issue), isHeld: !this.#isDue(issue) }));
    const known = this.#progress;
    this.#progress = new Map();
    for (const target of activeTargets(state)) {
      if (isPingTarget(target)) continue;
      const progress = known.get(target.Name) ?? newProgress();
      this.#progress.set(target.Name, progress);
      if (!progress.isSending) this.#update(target, progress, alerts);
    }
  }

  #isDue({ kind, sinceMs }: Issue): boolean {
    const { clock, options, serverReports, isLeader } = this.#context;
    const ageMs = clock.nowMs() - sinceMs;
    if (kind !== 'no-quorum') return kind === 'server-trouble' && isLeader() && ageMs >= unqueuedGraceMs;
    // Of the survivors that reach each other, the one with the lowest ID sends.
    const isAnothers = serverReports.all.some(
      ({ id, conditions }) => id < options.serverId && conditions.some((each) => each.id === etcdCondition),
    );
    return !isAnothers && ageMs >= noQuorumGraceMs;
  }

  /** Each attempt is made from the current alerts, so a problem that ended while the target was unreachable is not sent. */
  #update(target: NotifyTargetRow, progress: TargetProgress, alerts: readonly Alert[]): void {
    const { clock, random } = this.#context;
    // What a leader has queued is also resolved by it. One that it has seen end may have returned since.
    const isUnqueued = (key: string): boolean =>
      !target.Announced.some(({ Key, AbsentSinceMs }) => Key === key && AbsentSinceMs === undefined);
    progress.announced = progress.announced.filter(({ Key }) => isUnqueued(Key));
    const current = new Map(alerts.filter(({ key }) => isUnqueued(key)).map((alert) => [alert.key, alert]));
    const due = progress.tracker.next(current, { ...target, Announced: progress.announced }, clock);
    if (!due?.changes.length) {
      progress.announced = due?.announced ?? progress.announced;
      // The backoff of a dropped message must not delay the next outage's alert.
      progress.failed = undefined;
      progress.failures = 0;
      progress.retryAtMs = 0;
      return;
    }
    if (progress.retryAtMs > clock.monotonicMs()) return;
    const { failed } = progress;
    const message =
      failed && JSON.stringify(failed.Alerts) === JSON.stringify(due.changes)
        ? failed
        : { ID: random.uuid(), CreateMs: clock.nowMs(), Alerts: due.changes };
    progress.isSending = true;
    this.#tasks.run('direct notification', async (signal) => {
      const result = await attemptDelivery(this.#context, { target, message, retry: progress }, signal);
      const isDone = 'sentAt' in result || result.givesUp;
      if (isDone) progress.announced = due.announced;
      progress.failed = isDone ? undefined : message;
      progress.isSending = false;
    });
  }
}

function newProgress(): TargetProgress {
  const tracker = new AlertTracker();
  return { tracker, announced: [], failed: undefined, isSending: false, failures: 0, retryAtMs: 0 };
}
