// SPDX-License-Identifier: MPL-2.0
// What the rest of the agent sees of gossip. A fake in a test implements the same.

/**
 * A gossip member's status, as Serf sees it.
 *
 * alive ─ leave ─▶ leaving ─▶ left
 *   │ ▲
 *   ▼ │ answers again
 * failed ─ force-leave ─▶ left
 */
export type MemberStatus = 'none' | 'alive' | 'leaving' | 'left' | 'failed';

export interface Member {
  /** unique in the pool; servers are called `<name>.<region>` */
  readonly name: string;
  /** IP address of its gossip port */
  readonly address: string;
  readonly port: number;
  readonly tags: Readonly<Record<string, string>>;
  readonly status: MemberStatus;
  /** versions of memberlist's protocol that it speaks */
  readonly protocol: VersionRange;
  /** … and of Serf's */
  readonly delegate: VersionRange;
}

export interface VersionRange {
  readonly min: number;
  readonly max: number;
  readonly current: number;
}

/** A change in gossip membership. `reap` means that a failed or departed member was removed from the list. */
export interface MemberChange {
  readonly kind: 'join' | 'leave' | 'failed' | 'update' | 'reap';
  readonly member: Member;
}

export interface JoinResult {
  /** addresses that answered */
  readonly joined: number;
  /** one text for each of the others */
  readonly failures: readonly string[];
}

export interface Membership {
  /** All that are known, this one too; also those that failed or left lately. Ordered by name. */
  members(): readonly Member[];
  /** This agent's own entry. */
  self(): Member;
  /** Calls after each change; returns the function that ends it. */
  onChange(listener: (change: MemberChange) => void): () => void;
  /**
   * Exchanges members with each address (`host`, `host:port`).
   * @throws AppError with the reason of each when none answers
   */
  join(addresses: readonly string[]): Promise<JoinResult>;
  /** Says goodbye, so that others show this member as left, not as failed. */
  leave(): Promise<void>;
  /** A failed member counts as left from now on; with `prune` it is forgotten at once. @throws AppError `not-found` */
  forceLeave(name: string, options?: { readonly prune?: boolean }): Promise<void>;
  /** Replaces this member's tags; the others see it as an update. */
  setTags(tags: Readonly<Record<string, string>>): void;
}
