// SPDX-License-Identifier: MPL-2.0
// Posture.*: a cluster's security findings.

import { CredentialSummary } from '../objects/credentials.ts';
import { AgentFacts, PostureReport } from '../objects/posture.ts';
import { type Access, betweenServers, readsShared, toNode } from '../permissions/access.ts';
import { allOf } from '../permissions/requirement.ts';
import { bool, list, opt, ptr, str, struct } from '../schema.ts';
import { GenericRequest, method, queryMeta } from './method.ts';
import { NodeSpecificRequest } from './node.ts';

/** Access to a report that asks each agent for its settings, with the caller's token. */
export const auditsAgents: Access = readsShared(allOf('operator:audit-read', 'agent:read'));

/**
 * RPC that returns one agent's security-relevant settings, for the cluster's security report. A server forwards the
 * call to the target client or server.
 */
export const Posture_Agent = method('Posture.Agent', toNode(readsShared('agent:read')), {
  request: struct('PostureAgentRequest', {
    ...NodeSpecificRequest.fields,
    ServerID: str,
    WithPorts: opt(bool),
  }),
  reply: struct('PostureAgentResponse', { Facts: ptr(AgentFacts) }),
});

/** RPC with which the leader, without a user's token, gets an agent's security settings for notifications. */
export const Posture_AgentForServer = method('Posture.AgentForServer', toNode(betweenServers), {
  request: Posture_Agent.request,
  reply: Posture_Agent.reply,
});

/**
 * RPC that checks the configuration of all of a region's agents and its state for security weaknesses, and returns a
 * score with the findings.
 */
export const Posture_Report = method('Posture.Report', auditsAgents, {
  request: GenericRequest,
  reply: struct('PostureReportResponse', { Report: ptr(PostureReport), ...queryMeta }),
});

/** RPC that lists each kind of credential that the region has, with its age and rotation. */
export const Posture_Credentials = method('Posture.Credentials', readsShared('operator:audit-read'), {
  request: GenericRequest,
  reply: struct('CredentialsResponse', { Credentials: list(CredentialSummary), ...queryMeta }),
});
