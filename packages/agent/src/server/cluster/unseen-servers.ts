// SPDX-License-Identifier: MPL-2.0
// Gossip starts empty. After all servers were off, only etcd's member list still knows one that has not come back.

import type { Clock } from '#base';
import type { StateMembers } from './state-members.ts';

/** Finds the members of the managed etcd that gossip does not know. */
export class UnseenServers {
  readonly #members: Pick<StateMembers, 'list'>;
  readonly #clock: Clock;
  #sinceMs = new Map<string, number>();
  /** The known servers at the last comparison. */
  #compared = '';
  #isAsking = false;

  constructor(members: Pick<StateMembers, 'list'>, clock: Clock) {
    this.#members = members;
    this.#clock = clock;
  }

  /** When each was first missed, in Unix milliseconds by server ID. */
  get sinceMs(): ReadonlyMap<string, number> {
    return this.#sinceMs;
  }

  /** Compares etcd's members with the IDs of the known servers. It asks etcd only after a change, or while one is missing. */
  async refresh(known: readonly string[]): Promise<void> {
    const key = known.toSorted().join();
    if (this.#isAsking || (key === this.#compared && this.#sinceMs.size === 0)) return;
    this.#isAsking = true;
    const members = await this.#members.list().catch(() => undefined);
    this.#isAsking = false;
    if (!members) return;
    this.#compared = key;
    const unseen = members.filter(({ name }) => name !== '' && !known.includes(name));
    this.#sinceMs = new Map(unseen.map(({ name }) => [name, this.#sinceMs.get(name) ?? this.#clock.nowMs()]));
  }
}
