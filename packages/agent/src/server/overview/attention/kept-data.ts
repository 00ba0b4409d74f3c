// SPDX-License-Identifier: MPL-2.0
// The data of a volume that is kept until someone decides: a diverged copy, the backup from before a shrink, and the
// backups of a lost volume.

import type { StateReader } from '#state';
import { backupBeforeShrink } from '../../backup/records.ts';
import { labelOf, type Source } from '../../backup/sources.ts';
import type { Issue } from './issue.ts';

/** Returns the decisions that a volume waits for. */
export function keptDataIssues(state: StateReader, { row, nodeId, isLost }: Source): Issue[] {
  const [label, id] = [labelOf(row), row.ID.slice(0, 8)];
  const common = { object: 'backup', namespace: row.Namespace, id: row.ID, name: row.Name } as const;
  const dismiss = `"serai backup dismiss ${id}"`;
  const inspect = (backup: string): string =>
    `serai volume restore -backup=${backup.slice(0, 8)} -as=copy-${backup.slice(0, 8)} ${id}`;
  const issues = row.Copies.filter(
    ({ Diverged, NodeID }) => Diverged && state.node(NodeID)?.Status === 'ready',
  ).map(
    (copy): Issue => ({
      ...common,
      kind: 'volume-diverged',
      severity: 'high',
      part: copy.ID,
      what: `Node ${copy.NodeName} has a diverged copy of ${label}`,
      why: 'the volume was restored while that node was away, so the copy may have writes that the volume lacks',
      next: `take what you need from it, then let it expire with ${dismiss}`,
      command: inspect(copy.ID),
      sinceMs: Date.parse(copy.Time),
    }),
  );
  if (row.Shrink && backupBeforeShrink(row) && nodeId !== '')
    issues.push({
      ...common,
      kind: 'backup-shrank',
      severity: 'medium',
      what: `The backup of ${label} shrank to ${row.Shrink.Percent}% of its size`,
      why: `data may have been deleted by mistake, so the earlier backup ${row.Shrink.Backup} is kept`,
      next: `if that was intended, run ${dismiss}. Otherwise take what is missing from that backup`,
      command: inspect(row.Shrink.Backup),
      sinceMs: row.Shrink.SinceMs,
    });
  if (isLost && row.Backups[0])
    issues.push({
      ...common,
      kind: 'volume-lost',
      severity: 'high',
      what: `The data of ${label} was lost with its node`,
      why: 'that node is no longer in the cluster, and a job that has started elsewhere runs without the data',
      next: `restore its last backup, or give it up with ${dismiss}`,
      command: `serai volume restore ${id}`,
      sinceMs: Date.parse(row.Backups[0].Time),
    });
  return issues;
}
