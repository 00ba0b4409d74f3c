// SPDX-License-Identifier: MPL-2.0
// How a server finds and joins the other servers: gossip tags and keys, remembered peers, and bootstrapping etcd. Must not
// know about clients or HTTP.

export { AgentGossip, startGossip } from './agent-gossip.ts';
export { findFirstStart } from './etcd-bootstrap.ts';
export { fetchWelcome } from './gossip-bootstrap.ts';
export { MembersFile, membersFile } from './known-members.ts';
export { hasLostState } from './lost-state.ts';
export { type GossipSettings, gossipSettings } from './settings.ts';
