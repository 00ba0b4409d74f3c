// SPDX-License-Identifier: MPL-2.0
// Holds the start of a one-off run until a session has taken its standard streams, so that no input or output is lost.

import { AppError, type Clock, Notifier } from '#base';
import type { ExecSession, StartContext } from '#drivers';
import { awaitsSessionDetail } from '#model';

/** Milliseconds that a one-off run waits for its session. Then it fails without having started. */
const sessionTimeoutMs = 120_000;

/** Passes a task's standard streams from its driver to one session. */
export class Attachment {
  readonly #taken = new Notifier();
  #offered: ExecSession | undefined;

  /** Resolves when a session has taken the streams. @throws AppError `timeout` */
  async offer(
    streams: ExecSession,
    { clock, signal, report }: Pick<StartContext, 'signal' | 'report'> & { readonly clock: Clock },
  ): Promise<void> {
    this.#offered = streams;
    try {
      report('Waiting for its session', { [awaitsSessionDetail]: 'true' });
      await Notifier.anyWithin([this.#taken], sessionTimeoutMs, { clock, signal });
      signal.throwIfAborted();
      if (this.#offered) throw new AppError('timeout', 'no session has attached to the run');
    } finally {
      this.#offered = undefined;
    }
  }

  /** @throws AppError `conflict` unless the streams are on offer */
  take(): ExecSession {
    const streams = this.#offered;
    if (!streams) throw new AppError('conflict', 'the task is not waiting for a session');
    this.#offered = undefined;
    this.#taken.notify();
    return streams;
  }
}
