// SPDX-License-Identifier: MPL-2.0
// Attention issues for the conditions that servers and nodes report about themselves.

import type { NodeCondition } from '@serai/api';
import { truncateMessage } from '../status/failures.ts';
import type { Issue } from './issue.ts';

const states: Readonly<Partial<Record<NodeCondition['kind'], string>>> = {
  failure: 'is unhealthy',
  pressure: 'is degraded',
  critical: 'has an urgent problem',
  warning: 'has a problem',
  notice: 'needs attention soon',
};

/**
 * Returns the issue for a condition. `agent.command` is used unless the condition has its own, and `effect` says what
 * follows for the cluster.
 */
export function conditionIssue(
  agent: Pick<Issue, 'kind' | 'id' | 'name'> & {
    readonly object: 'node' | 'server';
    readonly command: string;
  },
  { kind, id, what, fix, command = '', sinceMs = 0 }: NodeCondition,
  effect = '',
): Issue {
  const role = agent.object === 'node' ? 'Node' : 'Server';
  return {
    ...agent,
    part: id,
    severity: kind === 'failure' || kind === 'critical' ? 'high' : kind === 'notice' ? 'low' : 'medium',
    what: `${role} ${agent.name} ${states[kind] ?? 'fails the host check'} (${id})`,
    why: [truncateMessage(what), effect].filter(Boolean).join('; '),
    next: `on that machine: ${fix}`,
    command: command || agent.command,
    sinceMs,
  };
}
