// SPDX-License-Identifier: MPL-2.0
// The server role: RPC endpoints over the state, and the leader's services (evaluation broker, scheduler workers, plan
// applier, heartbeats, deployments, garbage collection). It must not depend on agent configuration, HTTP or the client.

export type { ComposeCheckout, ReadGitSource } from './apply/context.ts';
export type { AgentRequest } from './authz/authorize.ts';
export type { Principal } from './authz/principal.ts';
export { missingPermission as missingRight } from './authz/requirement.ts';
export { gossipKeyId } from './cluster/gossip/rotation.ts';
export type { ServerGossip } from './cluster/gossip-view.ts';
export { gossipPeers, noPeers, type Peer, type Peers } from './cluster/peers.ts';
export { selfMember } from './cluster/self.ts';
export { ServerCalls } from './cluster/server-calls.ts';
export type { StateMember, StateMembers } from './cluster/state-members.ts';
export { upgradeAdvice, versionProblem } from './cluster/version-floor.ts';
export type { ServerContext } from './context.ts';
export { type AclOptions, type GcOptions, noAcls } from './core/options.ts';
export { stampNow } from './core/stamp.ts';
export { defaultEvalBrokerOptions } from './evals/eval-broker.ts';
export { rootKeyPurpose } from './keyring/keyring.ts';
export type { KeyringOptions } from './keyring/options.ts';
export { adoptRecoveredState } from './moves/recovered-state.ts';
export { restoreWarnings } from './moves/restore-warnings.ts';
export type { HeartbeatOptions } from './nodes/heartbeats.ts';
export type { IntroductionOptions } from './nodes/options.ts';
export * from './options.ts';
export type { PkiOptions } from './pki/options.ts';
export { serverEndpoints, serverStreams } from './register.ts';
export type { SearchOptions } from './search/options.ts';
export { Server } from './server.ts';
