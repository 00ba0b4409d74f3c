// SPDX-License-Identifier: MPL-2.0
// The warnings before a drain, which the CLI and the web UI both show.

import type { Impact, ImpactAllocation } from './impact.ts';

/** One warning before a drain: a sentence, and the groups that it is about. */
export interface DrainWarning {
  readonly title: string;
  readonly groups: readonly string[];
  /** Whether moving volumes along with their jobs would help. */
  readonly needsVolumes?: boolean;
}

const groupOf = ({ Namespace, JobID, Group }: ImpactAllocation): string =>
  `job ${JobID} (${Namespace}), group ${Group}`;

const about = (title: string, groups: readonly string[]): DrainWarning[] =>
  groups.length === 0 ? [] : [{ title, groups: [...new Set(groups)] }];

/** Names the allocations that a drain would stop although no other node has capacity for them. */
export function strandedWarnings(
  impact: Impact | undefined,
  followingVolumes: readonly string[] = [],
  fate = 'the drain takes them down, by its deadline at the latest',
): DrainWarning[] {
  const waiting = (impact?.Allocations ?? []).filter(
    ({ ID, Fate, Replicated }) => Fate === 'waits' && !Replicated && !followingVolumes.includes(ID),
  );
  const needsVolumes = waiting.some(({ Why }) => Why.includes('volume'));
  const groups = waiting.map((each) => `${groupOf(each)}: ${each.Why}`);
  return about(`No other node can run these, so ${fate}:`, groups).map((each) => ({ ...each, needsVolumes }));
}

/** Says what stays on a drained machine, and is lost while it is off. */
export function soleRoleWarnings(impact: Impact | undefined): DrainWarning[] {
  const titles = [
    impact?.OnlyServer &&
      'This node is the only server: while it is off, nothing can be deployed or rescheduled.',
    impact?.OnlyIngress && 'This node is the only ingress: while it is off, no published site is reachable.',
  ];
  return titles.flatMap((title) => (title ? { title, groups: [] } : []));
}

/** Names the services that are down while a drain moves them. */
export const interruptionWarnings = (impact: Impact | undefined): DrainWarning[] =>
  about(
    'These have one instance, which stops before its replacement starts:',
    (impact?.Allocations ?? []).filter(({ StopsFirst }) => StopsFirst).map(groupOf),
  );

/** Describes the groups whose failing instances keep a drain from stopping their healthy ones. */
export function failingGroups(impact: Impact | undefined): string[] {
  const lines = (impact?.Allocations ?? []).flatMap((each) => {
    const { Replicated, WaitsForFailing: count } = each;
    return count
      ? `${groupOf(each)}: ${count} other ${count === 1 ? 'instance is' : 'instances are'} failing${Replicated ? '. It has a replicated volume, so only -force stops it, and no deadline' : ''}`
      : [];
  });
  return [...new Set(lines)];
}

/** Names the groups that have no healthy instance to spare. `deadline` is that of the drain: 0 for none, negative to force. */
export function weakenedWarnings(impact: Impact | undefined, deadline: number): DrainWarning[] {
  // The deadline doesn't stop an instance with a replicated volume, so it has no effect if only those wait.
  const hasNoDeadline =
    deadline === 0 || impact?.Allocations?.every((each) => each.Replicated || !each.WaitsForFailing);
  const until = hasNoDeadline ? 'they recover' : 'they recover or its deadline passes';
  const effect = deadline < 0 ? 'but the drain stops them at once' : `so the drain waits until ${until}`;
  return about(`These have no healthy instances to spare, ${effect}:`, failingGroups(impact));
}
