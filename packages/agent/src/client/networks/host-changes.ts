// SPDX-License-Identifier: MPL-2.0
// Skips the checks of the host's rules and routes, which run programs, while the kernel reports no change.

import { type Clock, type Logger, Notifier } from '#base';
import type { NetworkHost } from '#network';

/** Maximum time in milliseconds for which a check is skipped, in case a change caused no event. */
export const maxUncheckedMs = 600_000;

/** Counts the changes of the host's network that the kernel reports. */
export class HostChanges {
  readonly changed = new Notifier();
  #count: number | undefined;

  /** Undefined while there are no events, so that anything may have changed. */
  get count(): number | undefined {
    return this.#count;
  }

  /** Receives events until it is aborted or their source fails. */
  async follow({ watch }: Pick<NetworkHost, 'watch'>, log: Logger, signal: AbortSignal): Promise<void> {
    if (!watch) return;
    const onChange = (): void => {
      this.#count = (this.#count ?? 0) + 1;
      this.changed.notify();
    };
    const error = await watch(onChange, signal).catch((cause: unknown) => cause);
    this.#count = undefined;
    if (signal.aborted) return;
    log.info("the kernel's network events are unavailable: polling rules and routes instead", { error });
    this.changed.notify();
  }
}

/** Runs one recurring check only if the host's network may have changed since its last successful run. */
export class ChangeGate {
  readonly #changes: Pick<HostChanges, 'count'>;
  readonly #clock: Clock;
  #last: { readonly count: number | undefined; readonly atMs: number } | undefined;

  constructor(changes: Pick<HostChanges, 'count'>, clock: Clock) {
    this.#changes = changes;
    this.#clock = clock;
  }

  get isOpen(): boolean {
    const last = this.#last;
    if (last?.count === undefined) return true;
    return last.count !== this.#changes.count || this.#clock.monotonicMs() - last.atMs >= maxUncheckedMs;
  }

  /** Lets the next check run, for a reason that the kernel does not report. */
  open(): void {
    this.#last = undefined;
  }

  async run(check: () => Promise<void>): Promise<void> {
    if (!this.isOpen) return;
    // Taken first, so that a change during the check causes another.
    const start = { count: this.#changes.count, atMs: this.#clock.monotonicMs() };
    this.open();
    await check();
    this.#last = start;
  }
}
