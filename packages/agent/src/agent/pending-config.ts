// SPDX-License-Identifier: MPL-2.0
// The difference between an agent's configuration files and what it runs with.

/**
 * The keys whose values in an agent's configuration files differ from those in effect, split by whether a reload or a
 * restart applies them.
 */
export interface PendingChanges {
  /** Changed keys that a reload applies. */
  readonly reload: readonly string[];
  /** Changed keys that only a restart applies. */
  readonly restart: readonly string[];
}

/**
 * The changes in an agent's configuration files that are not in effect yet, and the security settings that they turn
 * off without consent, which block a reload or restart.
 */
export interface PendingConfig extends PendingChanges {
  /** Protections that the files turn off without consent, so that a reload or a restart is refused. */
  readonly refused: readonly string[];
}
