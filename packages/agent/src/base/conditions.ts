// SPDX-License-Identifier: MPL-2.0
// The current problems of an agent. Components raise and clear them here, and the agent publishes them to the servers.

import type { Clock } from './time/clock.ts';

/** Maximum number of warnings that an agent reports at once. Further ones are ignored until one is cleared. */
const maxAgentWarnings = 50;
/** Maximum number of characters of a condition's summary, fix or command. Longer ones are cut. */
const maxConditionLength = 500;

/** A problem of an agent that lasts until it is cleared. Operators read its strings, so they must contain no secret. */
export interface Condition {
  /** Names the problem, such as `config-reload` or `log-sink-loki`. */
  readonly id: string;
  /**
   * `warning`, the default: a feature doesn't work. `pressure`: the machine is running out of a resource, so other nodes
   * and servers are preferred. `failure`: the node gets no new allocations, and the server hands over leadership.
   * `notice`: nothing fails yet. `critical`: an urgent warning. A server ignores kinds that it doesn't know.
   */
  readonly kind?: 'notice' | 'warning' | 'critical' | 'pressure' | 'failure';
  /** A summary that can follow "because", such as "the disk of /data is full". A node registers again when it changes. */
  readonly what: string;
  /** What the operator should do. */
  readonly fix: string;
  /** The one command that fixes or explains it, if there is one. */
  readonly command?: string;
}

/** A condition that is in effect, with its defaults. */
export interface RaisedCondition extends Required<Condition> {
  /** When it was first raised, in Unix milliseconds. */
  readonly sinceMs: number;
}

/** The conditions of a server or client, which `serai attention`, notifications and the scheduler act on. */
export class Conditions {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #raised = new Map<string, RaisedCondition>();
  /** Removes the abort listener of each condition that has one. */
  readonly #detach = new Map<string, () => void>();
  readonly #listeners = new Set<() => void>();

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** The conditions in effect, oldest first. */
  get list(): readonly RaisedCondition[] {
    return [...this.#raised.values()];
  }

  /**
   * Raises a condition, or updates the one with its ID. Repeating it is cheap. It is cleared when `until` aborts, so work
   * that only the leader does should pass its signal.
   */
  raise({ id, kind = 'warning', what, fix, command = '' }: Condition, until?: AbortSignal): void {
    const before = this.#raised.get(id);
    const isFull = (): boolean => this.list.filter((each) => each.kind === kind).length >= maxAgentWarnings;
    if (until?.aborted || (!before && kind === 'warning' && isFull())) return;
    this.#clearOn(id, until);
    const sinceMs = before?.sinceMs ?? this.#clock.nowMs();
    const raised = { id, kind, what: cut(what), fix: cut(fix), command: cut(command), sinceMs };
    if (JSON.stringify(raised) === JSON.stringify(before)) return;
    this.#raised.set(id, raised);
    this.#notify();
  }

  /** Clears a condition, if it is raised. */
  clear(id: string): void {
    this.#clearOn(id, undefined);
    if (this.#raised.delete(id)) this.#notify();
  }

  /** Calls `listener` after each change. Returns the function that unsubscribes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #clearOn(id: string, signal: AbortSignal | undefined): void {
    this.#detach.get(id)?.();
    this.#detach.delete(id);
    if (!signal) return;
    const clear = (): void => this.clear(id);
    signal.addEventListener('abort', clear, { once: true });
    this.#detach.set(id, () => signal.removeEventListener('abort', clear));
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}

const cut = (text: string): string => text.slice(0, maxConditionLength).toWellFormed();
