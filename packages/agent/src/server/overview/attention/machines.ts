// SPDX-License-Identifier: MPL-2.0
// A machine is one thing: what its node and its server report about one failure becomes one issue.

import type { StateReader } from '#state';
import { etcdCondition } from '../../cluster/leadership/self-check.ts';
import { nodeOfServer, serverIdOf } from '../../cluster/node-server.ts';
import { hasIntactSibling } from '../../volumes/replicas/replica-set.ts';
import { labelOf, type Source, volumeSources } from '../../volumes/sources.ts';
import type { DetailSource, Issue } from './issue.ts';
import type { IssueKind } from './kinds.ts';

/** Maximum number of volumes that the issue of a machine names. */
const maxNamedVolumes = 5;

/** The kinds that say that a machine doesn't respond, from the most to the least informative. */
const downKinds: readonly IssueKind[] = ['node-down', 'node-disconnected', 'server-failed', 'node-silent'];
/** The conditions that cause others. */
const diskConditions = ['disk', 'alloc-disk'];

const isDown = ({ kind }: Issue): boolean => downKinds.includes(kind);
const isFailure = ({ kind, severity }: Issue): boolean =>
  severity === 'high' && (kind === 'node-condition' || kind === 'server-trouble');

/**
 * Merges the issues of each server's machine into one if it is down, and one for its failures. The issue of any machine
 * that is down also gets its volumes.
 */
export function oneIssuePerMachine(state: StateReader, issues: readonly Issue[]): Issue[] {
  return [...Map.groupBy(issues, (issue) => causeOf(state, issue))]
    .flatMap(([cause, same]) => (cause === undefined ? same : merged(cause, same)))
    .map((issue) => withHeldVolumes(state, issue));
}

function causeOf(state: StateReader, issue: Issue): string | undefined {
  if (!isDown(issue) && !isFailure(issue)) return undefined;
  const node = issue.object === 'node' ? state.node(issue.id) : undefined;
  const id = issue.object === 'server' ? issue.id : node && serverIdOf(state, node);
  if (id === undefined) return undefined;
  // The keys of a server's own alerts.
  return JSON.stringify([isDown(issue) ? 'server-failed' : 'server-trouble', 'server', '', id, '']);
}

/** Lower for the issue that is nearer to the cause. An etcd stops responding for many reasons. */
function distance(issue: Issue): number {
  if (isDown(issue)) return downKinds.indexOf(issue.kind);
  const at = diskConditions.indexOf(issue.part ?? '');
  return at >= 0 ? at : diskConditions.length + Number(issue.part === etcdCondition);
}

function merged(cause: string, same: readonly Issue[]): Issue[] {
  const [first, ...others] = same.toSorted((a, b) => distance(a) - distance(b));
  if (!first) return [];
  const more = isDown(first)
    ? others.filter(({ object }) => object === 'server').map(({ why }) => why)
    : others.map(({ part }) => `${part} fails too`);
  return [{ ...first, cause, why: [first.why, ...more].join('; ') }];
}

function withHeldVolumes(state: StateReader, issue: Issue): Issue {
  if (!isDown(issue) || issue.object === 'datacenter') return issue;
  const detail = (source: DetailSource): Pick<Issue, 'why'> => {
    const nodeId = issue.object === 'node' ? issue.id : nodeOfServer(state, issue)?.ID;
    const volumes = nodeId === undefined ? '' : source.volumesOn(nodeId);
    return { why: volumes === '' ? issue.why : `${issue.why}. It holds ${volumes}` };
  };
  return { ...issue, detail };
}

/** Returns the function that lists a node's volumes and their last backups, in the namespaces that the reader may see. */
export function heldVolumes(
  state: StateReader,
  showsNamespace: (namespace: string) => boolean,
): DetailSource['volumesOn'] {
  let all: readonly Source[] | undefined;
  return (id) => {
    all ??= volumeSources(state);
    const held = all.filter(({ nodeId, row }) => nodeId === id && showsNamespace(row.Namespace));
    const named = held.slice(0, maxNamedVolumes).map(({ row }) => {
      if (hasIntactSibling(state, row)) return `${labelOf(row)} (replicated)`;
      const [last] = row.Backups;
      return `${labelOf(row)} (${last ? `last backup ${last.Time.replace(/\.\d+/, '')}` : 'no backup'})`;
    });
    const more = held.length - named.length;
    const hint = held.some(({ row }) => row.Backups.length > 0 && !hasIntactSibling(state, row))
      ? '. "serai volume restore" puts a backup on another node'
      : '';
    return `${named.join(', ')}${more > 0 ? ` and ${more} more` : ''}${hint}`;
  };
}
