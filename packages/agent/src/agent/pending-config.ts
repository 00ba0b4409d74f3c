// SPDX-License-Identifier: MPL-2.0
// The difference between an agent's configuration files and what it runs with.

/** The configuration keys whose values in the files differ from those in effect. */
export interface PendingChanges {
  /** Changed keys that a reload applies. */
  readonly reload: readonly string[];
  /** Changed keys that only a restart applies. */
  readonly restart: readonly string[];
}

/** Pending configuration changes, and the security downgrades that block them. */
export interface PendingConfig extends PendingChanges {
  /** Protections that the files turn off without consent, so that a reload or a restart is refused. */
  readonly refused: readonly string[];
}
