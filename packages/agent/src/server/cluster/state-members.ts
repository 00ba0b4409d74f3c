// SPDX-License-Identifier: MPL-2.0
// Who holds the state together: a managed etcd has one member on each server.

export interface StateMember {
  /** id of the server */
  readonly name: string;
  /** `https://host:port` by which the others reach its part of the state */
  readonly peerUrl: string;
}

export interface StateMembers {
  /** One that was let in and has not started yet has no name. */
  list(): Promise<readonly StateMember[]>;
  /** Lets a server in and says with whom it starts. Asked twice for the same server it says the same. */
  add(member: StateMember): Promise<readonly StateMember[]>;
  /** False: there is none of this name. */
  remove(serverId: string): Promise<boolean>;
}
