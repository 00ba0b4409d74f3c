// SPDX-License-Identifier: MPL-2.0
// Attention issues for nodes. Many nodes in the same state become one issue per datacenter, since they usually share a cause.

import { type Node, type NodeCondition, nodeConditions, serverAttribute } from '@serai/api';
import { shellQuote } from '#base';
import type { StateReader } from '#state';
import { nodeVersionProblem } from '../../cluster/version-floor.ts';
import { nodeDescriptions } from '../../nodes/node-descriptions.ts';
import { truncateMessage } from '../status/failures.ts';
import { conditionIssue } from './conditions.ts';
import { downMachineAdvice, type Issue } from './issue.ts';
import { type IssueKind, ofKind } from './kinds.ts';

/** Maximum number of a datacenter's nodes in the same state that are reported individually. */
const maxSingle = 3;
/** Maximum number of node names in a combined issue. */
const maxNames = 5;
/** The condition of a node that gets no response from a peer in the cluster network. */
const linkCondition = 'cluster-link';

/**
 * Returns problems for the operator's attention list: nodes that are down, disconnected, draining, ineligible, or have
 * an unhealthy driver or a condition.
 */
export function nodeIssues(nodes: Iterable<Node>, find = issuesOf): readonly Issue[] {
  const groups = new Map<string, { readonly issue: Issue; readonly node: Node }[]>();
  for (const node of nodes)
    for (const issue of find(node)) {
      const key = `${issue.kind} ${node.Datacenter} ${issue.severity} ${issue.part ?? ''}`;
      const group = groups.get(key) ?? [];
      group.push({ issue, node });
      groups.set(key, group);
    }
  return [...groups.values()].flatMap((group) => {
    // A node can have several unhealthy drivers.
    const perNode = [...Map.groupBy(group, ({ node }) => node).values()].flatMap((own) => own.slice(0, 1));
    return perNode.length > maxSingle ? together(perNode) : group.map(({ issue }) => issue);
  });
}

/** Returns the problems of nodes without combining those of many nodes, so that each can be resolved by itself. */
export function nodeIssuesOneByOne(nodes: Iterable<Node>, find = issuesOf): readonly Issue[] {
  return [...nodes].flatMap(find);
}

/** Returns the problem of a node that has missed its heartbeat, but is not marked down yet. */
export function silentNodeIssue(node: Node, sinceMs: number): Issue {
  return {
    ...ofNode(node),
    ...ofKind('node-silent'),
    what: `Node ${node.Name} sends no heartbeats`,
    why: 'the servers still wait for it, so its allocations have not been replaced',
    ...downMachineAdvice(node.Name),
    ...oldAgentCause(node),
    sinceMs,
  };
}

/**
 * Returns a node's broken link, if it leads to a node that is ready and not among the `silent` ones. The condition alone
 * does not say so: a node notices a dead peer before the servers do, and updates its conditions only periodically.
 */
export function brokenLinkIssues(
  state: StateReader,
  node: Node,
  silent: ReadonlyMap<string, number>,
): Issue[] {
  const link = nodeConditions(node.Attributes).find(({ id }) => id === linkCondition);
  if (!link || node.Status !== 'ready') return [];
  const isPeerUp = state
    .get('networkMembers', node.ID)
    ?.Paths.some(
      ({ NodeID, State }) =>
        State === 'broken' && state.node(NodeID)?.Status === 'ready' && !silent.has(NodeID),
    );
  return isPeerUp ? [conditionIssue({ ...ofNode(node), kind: 'node-condition' }, link)] : [];
}

function issuesOf(node: Node): Issue[] {
  const found = [standing(node), eligibility(node), ...drivers(node), ...conditions(node)];
  return found.filter((issue) => issue !== undefined);
}

const ofNode = (node: Node) => ({
  object: 'node' as const,
  id: node.ID,
  name: node.Name,
  command: `serai node status ${node.ID.slice(0, 8)}`,
});

/** Returns the cause and the fix for a node whose heartbeats the servers refuse. */
function oldAgentCause(node: Node): Pick<Issue, 'why' | 'next' | 'command'> | undefined {
  const problem = nodeVersionProblem(node);
  if (!problem) return undefined;
  return {
    why: `it ${problem}`,
    next: `upgrade Serai on the machine and restart its agent. Only if it is gone for good, run "serai node remove ${shellQuote(node.Name)}"`,
    command: ofNode(node).command,
  };
}

function standing(node: Node): Issue | undefined {
  const sinceMs = node.StatusUpdatedAt * 1000;
  const wasServer = node.Attributes?.[serverAttribute] !== undefined;
  if (node.Status === 'down' && node.StatusDescription === nodeDescriptions.revoked)
    return {
      ...ofNode(node),
      kind: 'node-revoked',
      severity: wasServer ? 'high' : 'low',
      what: `Node ${node.Name} is revoked`,
      why: wasServer ? 'the cluster has one server fewer' : 'it cannot return, but is still listed',
      next: 'remove it; to readmit its machine, run "serai reset" there and join again',
      command: `serai node remove ${shellQuote(node.Name)}`,
      sinceMs,
    };
  if (node.Status === 'down')
    return {
      ...ofNode(node),
      ...ofKind('node-down'),
      what: `Node ${node.Name} is down`,
      why: node.StatusDescription || 'it stopped sending heartbeats',
      ...downMachineAdvice(node.Name),
      ...oldAgentCause(node),
      sinceMs,
    };
  if (node.Status === 'disconnected')
    return {
      ...ofNode(node),
      ...ofKind('node-disconnected'),
      what: `Node ${node.Name} is unreachable`,
      why: 'its allocations may still be running, but their status is unknown',
      next: 'check the network between the node and the servers',
      ...oldAgentCause(node),
      sinceMs,
    };
  return undefined;
}

function eligibility(node: Node): Issue | undefined {
  if (node.Status !== 'ready') return undefined;
  const { DrainStrategy: drain, LastDrain: last } = node;
  if (drain) {
    const untilMs = Date.parse(drain.ForceDeadline);
    return {
      ...ofNode(node),
      ...ofKind('node-draining'),
      what: `Node ${node.Name} is being drained`,
      why: 'its allocations are migrating to other nodes',
      next: 'check the remaining allocations',
      sinceMs: Date.parse(drain.StartedAt),
      ...(untilMs > 0 ? { untilMs } : {}),
    };
  }
  if (node.SchedulingEligibility === 'eligible') return undefined;
  const changed = node.Events?.findLast(({ Message }) => /eligib|drain/i.test(Message));
  return {
    ...ofNode(node),
    ...ofKind('node-ineligible'),
    what: `Node ${node.Name} is ineligible for scheduling`,
    why:
      last?.Status === 'complete'
        ? 'it was drained and not marked eligible again'
        : 'a user marked it ineligible',
    next: 'mark it eligible when maintenance is done',
    command: `serai node eligibility -enable ${node.ID.slice(0, 8)}`,
    sinceMs: Date.parse(changed?.Timestamp ?? last?.UpdatedAt ?? ''),
  };
}

/** Reports drivers that are detected but unhealthy. */
function drivers(node: Node): Issue[] {
  if (node.Status !== 'ready') return [];
  return Object.entries(node.Drivers ?? {})
    .filter(([, { Detected, Healthy }]) => Detected && !Healthy)
    .map(([name, { HealthDescription, UpdateTime }]) => ({
      ...ofNode(node),
      ...ofKind('node-driver'),
      what: `Driver ${name} on node ${node.Name} is unhealthy`,
      why: truncateMessage(HealthDescription || 'no reason was reported'),
      next: `check ${name} on that machine`,
      sinceMs: Date.parse(UpdateTime),
    }));
}

const effects: Readonly<Partial<Record<NodeCondition['kind'], string>>> = {
  failure: 'it gets no new allocations',
  pressure: 'it gets only the allocations that fit nowhere else',
};

/** Open ports are left to the security audit, since they may be meant to be open, and links to `brokenLinkIssues`. */
function conditions(node: Node): Issue[] {
  if (node.Status !== 'ready') return [];
  return nodeConditions(node.Attributes)
    .filter(({ kind, id }) => kind !== 'exposure' && id !== linkCondition)
    .map((each) => conditionIssue({ ...ofNode(node), kind: 'node-condition' }, each, effects[each.kind]));
}

const manyAre: Readonly<Partial<Record<IssueKind, string>>> = {
  'node-down': 'are down',
  'node-silent': 'send no heartbeats',
  'node-revoked': 'are revoked',
  'node-disconnected': 'are unreachable',
  'node-draining': 'are being drained',
  'node-ineligible': 'are ineligible for scheduling',
  'node-driver': 'have an unhealthy driver',
  'node-condition': 'have the same problem',
};

function together(group: readonly { readonly issue: Issue; readonly node: Node }[]): Issue[] {
  const [first] = group;
  if (!first) return [];
  const { issue, node } = first;
  const { Datacenter } = node;
  const names = group.slice(0, maxNames).map(({ node: { Name } }) => Name);
  const more = group.length - names.length;
  const since = group.map((each) => each.issue.sinceMs).filter((ms) => ms > 0);
  return [
    {
      ...issue,
      object: 'datacenter',
      id: Datacenter,
      name: Datacenter,
      what: `${group.length} nodes of datacenter ${Datacenter} ${manyAre[issue.kind] ?? 'need attention'}`,
      why: `${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}; the first: ${issue.why}`,
      ...(issue.command === 'serai up' ? { next: 'start the machines, or restore their network' } : {}),
      command: 'serai node status',
      sinceMs: since.length > 0 ? Math.min(...since) : 0,
      count: group.length,
    },
  ];
}
