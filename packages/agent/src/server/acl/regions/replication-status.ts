// SPDX-License-Identifier: MPL-2.0

/** Why the leader can't replicate ACLs from the authoritative region, and since when, in Unix milliseconds. */
export interface ReplicationFailure {
  readonly region: string;
  readonly reason: string;
  readonly sinceMs: number;
}

/** The state of ACL replication on this server. */
export interface ReplicationStatus {
  /** Undefined while replication works, and on a server that does not replicate. */
  failure: ReplicationFailure | undefined;
}
