// SPDX-License-Identifier: MPL-2.0
// The interface that the rest of the agent uses for gossip.

/**
 * A gossip member's status, as Serf sees it.
 *
 * alive ─ leave ─▶ leaving ─▶ left
 *   │ ▲
 *   ▼ │ answers again
 * failed ─ force-leave ─▶ left
 */
export type MemberStatus = 'none' | 'alive' | 'leaving' | 'left' | 'failed';

/** A member of the gossip pool. */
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
  /** The versions of Serf's protocol that it supports. */
  readonly delegate: VersionRange;
}

/** The protocol versions that a gossip member supports, and the one that it uses. */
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

/** The outcome of joining a gossip pool through a list of addresses. */
export interface JoinResult {
  /** The number of addresses that responded. */
  readonly joined: number;
  /** An error message for each address that failed. */
  readonly failures: readonly string[];
}

/** Lists, watches and changes the membership of a gossip pool. */
export interface Membership {
  /** All known members by name, including this one and those that recently failed or left. */
  members(): readonly Member[];
  /** This agent's own entry. */
  self(): Member;
  /** Subscribes to membership changes. Returns a function that unsubscribes. */
  onChange(listener: (change: MemberChange) => void): () => void;
  /**
   * Exchanges members with each address (`host`, `host:port`).
   * @throws AppError with the reason of each when none answers
   */
  join(addresses: readonly string[]): Promise<JoinResult>;
  /** Leaves gracefully, so that other members show this one as left instead of failed. */
  leave(): Promise<void>;
  /** Marks a failed member as left; with `prune`, removes it immediately. @throws AppError `not-found` */
  forceLeave(name: string, options?: { readonly prune?: boolean }): Promise<void>;
  /** Replaces this member's tags; the others see it as an update. */
  setTags(tags: Readonly<Record<string, string>>): void;
}
