// SPDX-License-Identifier: MPL-2.0
// Visitors who write numbered rows through every machine's ingress, and record what they were told.

import type { Version } from './model.ts';
import type { Observer } from './observer.ts';
import type { Write } from './rows.ts';
import { machineNames, type Team } from './steps.ts';

/** The time between two requests to one app, in milliseconds. A slow response does not delay the next. */
const paceMs = 300;

type Reply = Version & { readonly team: string };

export interface Visit extends Write {
  readonly machine: string;
  readonly reply?: Reply;
  readonly error?: string;
}

export class Ledger {
  /** By row. An open request has no entry yet. */
  readonly #visits: (Visit | undefined)[] = [];
  readonly #observer: Observer;
  readonly #team: Team;
  #timer: NodeJS.Timeout | undefined;
  #taken = 0;

  constructor(observer: Observer, team: Team) {
    this.#observer = observer;
    this.#team = team;
  }

  start(): void {
    this.#timer = setInterval(() => void this.visit(), paceMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Sends the next request. */
  async visit(): Promise<Visit> {
    const row = this.#visits.push(undefined) - 1;
    const machine = machineNames[row % machineNames.length] ?? '';
    const from = Date.now();
    const result = await this.#observer.app<Reply>(this.#team, `/store/${row}`, machine).then(
      (reply) => ({ reply }),
      (error: Error) => ({ error: error.message }),
    );
    const visit = { row, machine, from, to: Date.now(), ...result };
    this.#visits[row] = visit;
    return visit;
  }

  /** The requests that have ended, in the order of their starts. */
  get visits(): Visit[] {
    return this.#visits.filter((visit) => visit !== undefined);
  }

  get isIdle(): boolean {
    return !this.#visits.includes(undefined);
  }

  /** Returns the requests since the last call, up to the first open one. */
  takeNew(): Visit[] {
    const open = this.#visits.indexOf(undefined);
    const visits = this.visits.slice(this.#taken, open < 0 ? undefined : open);
    this.#taken += visits.length;
    return visits;
  }
}
