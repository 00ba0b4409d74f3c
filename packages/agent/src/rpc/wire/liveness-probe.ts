// SPDX-License-Identifier: MPL-2.0
// Detects within seconds that a server has stopped responding, for calls that another server can serve. The connection
// stays open, so a server that was only busy can finish its work.

import type { AppError, Clock, Timer } from '#base';
import { connectionError } from '../wire-error.ts';
import type { YamuxSession } from '../yamux/session.ts';

/** Interval in milliseconds between liveness probes of a server while calls that could fail over are waiting. */
export const probeIntervalMs = 750;
/** Interval in milliseconds between probes while one is unanswered. */
const hurriedIntervalMs = 250;
/**
 * Number of unanswered probes after which a server counts as unresponsive and its pending calls go to another server.
 */
export const maxUnansweredProbes = 2;

/**
 * Maximum number of clients per server that probe it at the normal interval. With more, the interval grows, or the
 * probes would overload the server and make all clients retry.
 */
export const maxProbingClients = 200;

/**
 * Returns the factor by which clients lengthen the interval between their liveness probes of a server, so that the
 * server's probe load stays bounded for any number of clients.
 */
export function probeIntervalFactor({
  nodes,
  servers,
}: {
  readonly nodes: number;
  readonly servers: number;
}): number {
  return Math.max(1, nodes / Math.max(1, servers) / maxProbingClients);
}

/** Probes a server while RPCs are waiting on it, and fails those RPCs if it is unresponsive. */
export class LivenessProbe {
  readonly #session: Pick<YamuxSession, 'probe'>;
  readonly #clock: Clock;
  readonly #waiting = new Set<(reason: AppError) => void>();
  #timer: Timer | undefined;
  #intervalFactor = 1;

  constructor(dependencies: { readonly session: Pick<YamuxSession, 'probe'>; readonly clock: Clock }) {
    this.#session = dependencies.session;
    this.#clock = dependencies.clock;
  }

  /** Calls once when the server is silent. Returns the function that ends the wait. */
  wait(onSilent: (reason: AppError) => void, intervalFactor = 1): () => void {
    this.#intervalFactor = intervalFactor;
    this.#waiting.add(onSilent);
    this.#timer ??= this.#lookAfter(probeIntervalMs);
    return () => this.#waiting.delete(onSilent);
  }

  #lookAfter(ms: number): Timer {
    return this.#clock.after(ms * this.#intervalFactor, () => this.#look(), { unref: true });
  }

  #look(): void {
    const unanswered = this.#waiting.size > 0 ? this.#session.probe() : 0;
    const isSilent = unanswered >= maxUnansweredProbes;
    const goesOn = this.#waiting.size > 0 && !isSilent;
    this.#timer = goesOn ? this.#lookAfter(unanswered > 0 ? hurriedIntervalMs : probeIntervalMs) : undefined;
    if (!isSilent) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    const reason = connectionError('lost', 'the server gives no sign of life', { reason: 'server-silent' });
    for (const onSilent of waiting) onSilent(reason);
  }
}
