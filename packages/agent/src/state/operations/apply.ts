// SPDX-License-Identifier: MPL-2.0
// State operations of Git sources.

import type { GitSource, Job } from '@serai/api';
import { appliedObjectKey } from '../tables/apply-rows.ts';
import type { Tx } from '../tx.ts';

const ownerOf = ({ Namespace, Name }: GitSource): string => `${Namespace}/git:${Name}`;

/** Deletes a Git source and its records of the objects that it applied. */
export function deleteGitSource(tx: Tx, source: GitSource): void {
  for (const row of [...tx.byIndex('appliedObjects', 'owner', ownerOf(source))])
    tx.delete('appliedObjects', appliedObjectKey(row));
  tx.delete('gitSources', source.Name);
}

/** Keeps the Git source that submitted a job version, if any, from submitting it again until its commit changes. */
export function holdRolledBackJob(tx: Tx, { Namespace, ID, Origin }: Job): void {
  const source = Origin?.Commit ? tx.get('gitSources', Origin.Source.replace(/^git:/, '')) : undefined;
  const row =
    source &&
    tx.get('appliedObjects', appliedObjectKey({ Owner: ownerOf(source), Kind: 'job', Namespace, ID }));
  // Later commits may have left the job's file as it was.
  if (row && Origin)
    tx.put('appliedObjects', {
      ...row,
      RolledBack: [Origin.Commit, source.FetchedCommit].filter(Boolean),
      ModifyIndex: tx.index,
    });
}
