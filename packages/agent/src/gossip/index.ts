// SPDX-License-Identifier: MPL-2.0
// Gossip: membership, failure detection, tags and gossip keys, in the wire format of memberlist and Serf. Must not know
// about Nomad's objects: subscribers decide how membership changes affect the state.

export { Gossip, type GossipDependencies, type GossipOptions } from './gossip.ts';
export { parseJoinAddress } from './join-address.ts';
export { GossipKey } from './keyring/gossip-key.ts';
export type { KeyManager, KeyReport, KeyringStore } from './keyring/key-manager.ts';
export { Keyring } from './keyring/keyring.ts';
export { KeyringFile } from './keyring/keyring-file.ts';
export * from './membership.ts';
export type { KeyOperation } from './serf/query-handler.ts';
export { localAreaTiming, type SwimTiming, wideAreaTiming } from './swim/timing.ts';
