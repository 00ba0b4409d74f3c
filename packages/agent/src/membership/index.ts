// SPDX-License-Identifier: MPL-2.0
// How a server finds and joins the other servers: gossip tags and keys, remembered peers, and bootstrapping etcd. Must not
// know about clients or HTTP.

export { AgentGossip, startGossip } from './agent-gossip.ts';
export { planEtcdBootstrap } from './etcd-bootstrap.ts';
export { bootstrapGossip } from './gossip-bootstrap.ts';
export { MembersFile, membersFile } from './known-members.ts';
export { hasLostState } from './lost-state.ts';
export { type GossipSettings, gossipSettings } from './settings.ts';
