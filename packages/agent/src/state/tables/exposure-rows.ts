// SPDX-License-Identifier: MPL-2.0
// The rows that remember what a machine or a person could read.

/** What allocations or tokens gave access to. It holds names only. */
export interface Exposure {
  /** As `<namespace>/<job>`. */
  readonly Jobs?: readonly string[];
  /** Those of them that had identities for Vault or other systems. */
  readonly IdentityJobs?: readonly string[];
  /** The secrets that the jobs named. */
  readonly Secrets?: readonly string[];
  readonly Policies?: readonly string[];
  /** The namespaces whose tasks' credentials a person could copy. */
  readonly Namespaces?: readonly string[];
  readonly Access?: readonly ('mesh' | 'ingress' | 'management')[];
}

/** The exposure through allocations and tokens that no longer exist. */
export interface ExposureRow {
  /** `client/<node ID>`, `user/<name>`, `namespace/<name>`, or `users`, which says that no user's row is missing. */
  readonly ID: string;
  readonly Held: Exposure;
  /** False if something may be missing from it. */
  readonly IsComplete: boolean;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
