// SPDX-License-Identifier: MPL-2.0
// The guests of the cluster network: a node's allocations in other network modes, and how their packets are recognized.

import { basename, dirname } from 'node:path';
import { bool, int, list, opt, type Static, str, struct } from '@serai/api';

/** A task or a group with an `address` on a bridge of the node, or else a task on the host's network. */
const Source = struct('source', { task: str, address: opt(str), cgroup: opt(str), uid: opt(int) });
/** What identifies the packets of a task, or with the task '' of a whole group. */
export type GuestSource = Static<typeof Source>;

/** An allocation of this node that has no address in the cluster network. */
export const Guest = struct('guest', {
  allocId: str,
  namespace: str,
  services: list(str),
  isConfined: bool,
  sources: list(Source),
});
export interface Guest extends Static<typeof Guest> {}

/**
 * An account that a confined task has had, and the parent of that task's cgroup. A socket keeps both when it is passed on
 * and outlives its task, so there the account reaches the network only from the cgroups of known tasks.
 */
export const GuestAccount = struct('account', { uid: int, parent: str });
export interface GuestAccount extends Static<typeof GuestAccount> {}

/** Number of confined tasks' accounts that a node remembers. */
const keptAccounts = 4_096;

/** The guests of a node. Each change resolves once the kernel has it. */
export class Guests {
  readonly #all = new Map<string, Guest>();
  readonly #accounts = new Map<number, string>();
  readonly #apply: () => Promise<void>;
  #isClosed = false;
  /** Counts the changes of `filtered`. */
  revision = 0;

  constructor(apply: () => Promise<void>) {
    this.#apply = apply;
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  accounts(): GuestAccount[] {
    return Array.from(this.#accounts, ([uid, parent]) => ({ uid, parent })).slice(-keptAccounts);
  }

  /** Returns the guests that need rules, with those sources. An unconfined task on the host's network needs one only in `accounts`. */
  filtered(): Guest[] {
    // A task of root can change to any of them, as nginx does for its workers.
    const parents = new Set(this.#accounts.values());
    return [...this.#all.values()].flatMap((guest) => {
      const sources = (guest.sources ?? []).filter(
        ({ address, cgroup = '', uid = 0 }) =>
          address ||
          guest.isConfined ||
          this.#accounts.has(uid) ||
          (uid === 0 && parents.has(dirname(cgroup))),
      );
      return sources.length > 0 ? { ...guest, sources } : [];
    });
  }

  /** Whether an account is used on the host's network by several namespaces or by an unconfined task. */
  isShared(account: number): boolean {
    const users = [...this.#all.values()].filter(({ sources }) =>
      sources?.some(({ uid }) => uid === account),
    );
    return users.some(({ isConfined, namespace }) => !isConfined || namespace !== users[0]?.namespace);
  }

  /** Takes the guests from before an agent restart, so that the rules have no gap until their tasks are recovered. */
  restore(guests: readonly Guest[], accounts: readonly GuestAccount[] = []): void {
    for (const { uid, parent } of accounts) this.#accounts.set(uid, parent);
    for (const guest of guests) this.#all.set(guest.allocId, guest);
  }

  /** Ignores further changes, since an agent that stops lets go of tasks that keep running. */
  close(): void {
    this.#isClosed = true;
  }

  source(allocId: string, task: string): GuestSource | undefined {
    return this.#all.get(allocId)?.sources?.find((each) => each.task === task);
  }

  put(guest: Omit<Guest, 'sources'>): Promise<void> {
    return this.#change(() => {
      this.#all.set(guest.allocId, { ...guest, sources: this.#all.get(guest.allocId)?.sources ?? [] });
    });
  }

  /** Replaces or removes the source of a task. An address belongs to whoever got it last. */
  setSource(allocId: string, task: string, source?: Omit<GuestSource, 'task'>): Promise<void> {
    return this.#change(() => {
      for (const [id, guest] of this.#all) {
        const sources = (guest.sources ?? []).filter((each) =>
          id === allocId ? each.task !== task : !each.address || each.address !== source?.address,
        );
        if (id === allocId && source) sources.push({ task, ...source });
        this.#all.set(id, { ...guest, sources });
      }
    });
  }

  retain(isKept: (allocId: string) => boolean): Promise<void> {
    return this.#change(() => {
      for (const id of this.#all.keys()) if (!isKept(id)) this.#all.delete(id);
    });
  }

  async #change(change: () => void): Promise<void> {
    if (this.#isClosed) return;
    const before = JSON.stringify(this.filtered());
    change();
    // A container engine's parent also holds what is not a task.
    for (const { isConfined, sources } of this.#all.values())
      for (const { uid, cgroup = '' } of (isConfined && sources) || [])
        if (uid && basename(cgroup).startsWith('task-')) this.#accounts.set(uid, dirname(cgroup));
    if (JSON.stringify(this.filtered()) === before) return;
    this.revision++;
    await this.#apply();
  }
}
