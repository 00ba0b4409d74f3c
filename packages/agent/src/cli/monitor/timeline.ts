// SPDX-License-Identifier: MPL-2.0
// Timestamped output and polling for the monitors.

import type { ResponseOf, Route, RouteInput } from '@serai/api';
import { must } from '#base';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { formatTime } from '../output/format.ts';
import { paint } from '../output/ui.ts';

/**
 * Maximum wait of one blocking query. It is short because no query covers an object and its allocations together.
 */
const longestWait = '400ms';
/** Minimum interval between polls, in milliseconds. */
const pollMs = 100;
const slowPollMs = 500;
/** Time in milliseconds after which polling slows down. */
const slowAfterMs = 5_000;

/**
 * Prints timestamped progress lines and polls the API for CLI commands that follow an operation, such as an evaluation
 * or a deployment.
 */
export class Timeline {
  readonly #context: CommandContext;
  readonly #startMs: number;

  constructor(context: CommandContext) {
    this.#context = context;
    this.#startMs = context.clock.monotonicMs();
  }

  headline(text: string): void {
    const { ui } = this.#context;
    ui.output(paint(ui, 'bold', `==> ${this.#now()}: ${text}`));
  }

  line(text: string): void {
    this.#context.ui.output(`    ${this.#now()}: ${text}`);
  }

  error(text: string): void {
    const { ui } = this.#context;
    ui.error(`    ${this.#now()}: ${text}`);
  }

  /** Calls `onValue` with the route's response now and after each change, until it returns a result. */
  async follow<R extends Route, T>(
    { client }: Api,
    of: { readonly route: R; readonly input: RouteInput<R>; readonly everyMs?: number | undefined },
    onValue: (value: ResponseOf<R>) => Promise<T | undefined>,
  ): Promise<T> {
    const { signal } = this.#context;
    const input = { ...of.input, options: { ...of.input.options, wait: longestWait }, signal };
    let result: T | undefined;
    for await (const { value } of client.follow(of.route, input)) {
      result = await onValue(value);
      if (result !== undefined) break;
      await this.pause(of.everyMs);
    }
    return must(result, 'result');
  }

  /** Sleeps for one poll interval. Rejects if the user interrupts. */
  async pause(everyMs?: number): Promise<void> {
    const { clock, signal } = this.#context;
    const slow = clock.monotonicMs() - this.#startMs > slowAfterMs;
    await clock.sleep(everyMs ?? (slow ? slowPollMs : pollMs), signal);
  }

  #now(): string {
    return formatTime(this.#context.clock.nowMs());
  }
}
