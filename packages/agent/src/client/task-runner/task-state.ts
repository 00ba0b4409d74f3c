// SPDX-License-Identifier: MPL-2.0
// A task's state as it is reported to the servers. Each change creates a new object.

import type { ServiceCheckState, TaskImage, TaskState } from '@serai/api';
import { make, TaskState as TaskStateSchema, zeroTime } from '@serai/api';
import type { Clock, Logger } from '#base';
import { crashingSince } from '#model';
import type { Redactor } from '../task/redactor.ts';
import { appendEvent, type TaskEventDraft } from '../task/task-events.ts';

/**
 * A task's state. `pending`: not started yet, or between restarts. `running`: it has a process. `dead`: it will not run
 * again.
 */
export type TaskStateKind = 'pending' | 'running' | 'dead';

interface TaskStateDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly redactor: Redactor;
  /** Resolves when the state is on disk, rejects when it could not be written. */
  readonly onChange: (change: { readonly urgent: boolean }) => Promise<void>;
}

/** Holds a task's state and events, and publishes each change. */
export class TaskStateMachine {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #redactor: Redactor;
  readonly #onChange: TaskStateDependencies['onChange'];
  #state: TaskState;
  #startedInRound: boolean;

  /** Events are also logged, with Nomad's wording, because operators search for it. */
  constructor(state: TaskState | undefined, { clock, log, redactor, onChange }: TaskStateDependencies) {
    this.#clock = clock;
    this.#log = log;
    this.#redactor = redactor;
    this.#onChange = onChange;
    this.#state = state ?? make(TaskStateSchema, { State: 'pending', Events: [] });
    this.#startedInRound = this.hasStarted;
  }

  get state(): TaskState {
    return this.#state;
  }
  get kind(): TaskStateKind {
    return this.#state.State === 'running' || this.#state.State === 'dead' ? this.#state.State : 'pending';
  }
  get hasStarted(): boolean {
    return this.#state.StartedAt !== zeroTime;
  }
  /** Whether the task has started since the allocation began or all its tasks were restarted. */
  get startedInRound(): boolean {
    return this.#startedInRound;
  }
  has(event: TaskEventDraft): boolean {
    return (this.#state.Events ?? []).some((known) => known.Type === event.type);
  }

  /** Records an event. All events pass through here, and are redacted before anything stores or logs them. */
  add(raw: TaskEventDraft): void {
    const event = this.#redactor.event(raw);
    this.#state = appendEvent(this.#state, event, this.#clock.nowNs());
    const { DisplayMessage: msg, FailsTask: failed = false } = event.fields;
    this.#log.info('Task event', { type: event.type, msg, failed });
  }

  /** Records an event that does not change the state, and publishes it without urgency. */
  publish(event: TaskEventDraft): void {
    this.add(event);
    void this.changed({ urgent: false });
  }

  /** Publishes the current state. A failure to store it is logged and does not affect the task. */
  async changed({ urgent }: { readonly urgent: boolean }): Promise<void> {
    await this.#onChange({ urgent }).catch((error: unknown) => {
      this.#log.error('task state could not be stored', { error });
    });
  }

  setHealthcheck(Healthcheck: ServiceCheckState | undefined): void {
    const { Healthcheck: _, ...state } = this.#state;
    this.#state = Healthcheck ? { ...state, Healthcheck } : state;
  }

  setPendingPostStarts(count: number): void {
    const { PendingPostStarts: _, ...state } = this.#state;
    this.#state = count > 0 ? { ...state, PendingPostStarts: count } : state;
  }

  publishListeners(ports: readonly string[]): void {
    const { Listeners, ...state } = this.#state;
    if (ports.join() === (Listeners ?? []).join()) return;
    this.#state = ports.length > 0 ? { ...state, Listeners: ports } : state;
    void this.changed({ urgent: true });
  }

  newRound(): void {
    this.#startedInRound = false;
  }

  /** Marks the task as running. There is no event for a recovered process. */
  run({ event, image }: { event: TaskEventDraft | undefined; image?: TaskImage | undefined }): void {
    if (event) {
      this.add(event);
      this.#startedInRound = true;
      const { Healthcheck: _, Listeners: __, ...state } = this.#state;
      this.#state = state;
    }
    this.#state = {
      ...this.#state,
      ...(image && { Image: { ...image, Name: this.#redactor.text(image.Name) } }),
      State: 'running',
      StartedAt: event || !this.hasStarted ? this.#clock.nowIso() : this.#state.StartedAt,
    };
  }

  /** Records a restart. The task is "pending" again, as before its first start. */
  restart(event: TaskEventDraft): void {
    this.add(event);
    const { CrashingSince: _, ...state } = this.#state;
    const CrashingSince = crashingSince(this.#state);
    this.#state = {
      ...state,
      ...(CrashingSince && { CrashingSince }),
      State: 'pending',
      Restarts: this.#state.Restarts + 1,
      LastRestart: this.#clock.nowIso(),
    };
  }

  toPending(event: TaskEventDraft): void {
    this.add(event);
    this.#state = { ...this.#state, State: 'pending' };
  }

  die({ failed }: { failed: boolean }): void {
    this.#state = { ...this.#state, State: 'dead', Failed: failed, FinishedAt: this.#clock.nowIso() };
  }
}
