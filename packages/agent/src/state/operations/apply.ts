// SPDX-License-Identifier: MPL-2.0
// State operations of `serai apply` and Git sources.

import type { GitSource, Job } from '@serai/api';
import type { StateReader } from '../reader.ts';
import { appliedObjectId, appliedObjectKey } from '../tables/apply-rows.ts';
import type { Tx } from '../tx.ts';

const ownerOf = ({ Namespace, Name }: GitSource): string => `${Namespace}/git:${Name}`;

/** Deletes a Git source and its records of the objects that it applied. */
export function deleteGitSource(tx: Tx, source: GitSource): void {
  for (const row of [...tx.byIndex('appliedObjects', 'owner', ownerOf(source))])
    tx.delete('appliedObjects', appliedObjectKey(row));
  tx.delete('gitSources', source.Name);
}

/** Whether a Git source is still at a commit whose version of the job was rolled back. */
export function isJobHeldByGitSource(state: StateReader, { Namespace, ID }: Job): boolean {
  return state
    .byIndex('appliedObjects', 'object', appliedObjectId({ Kind: 'job', Namespace, ID }))
    .some(({ Owner, Declared, RolledBack }) => {
      const source = Declared ? state.get('gitSources', Owner.replace(/^.*git:/, '')) : undefined;
      return (
        source && RolledBack.some((commit) => [source.AppliedCommit, source.FetchedCommit].includes(commit))
      );
    });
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

/** Whether a source declared a job in its latest apply. */
export const isJobDeclared = (state: StateReader, { Namespace, ID }: Job): boolean =>
  state
    .byIndex('appliedObjects', 'object', appliedObjectId({ Kind: 'job', Namespace, ID }))
    .some(({ Declared }) => Declared);

/** Makes `serai apply` submit a batch job again, even once the job is purged. */
export function forgetAppliedRun(tx: Tx, { Namespace, ID }: Job): void {
  for (const row of [
    ...tx.byIndex('appliedObjects', 'object', appliedObjectId({ Kind: 'job', Namespace, ID })),
  ])
    if (row.RanDigest !== '') tx.put('appliedObjects', { ...row, RanDigest: '', ModifyIndex: tx.index });
}

/** Returns the `depends_on` of a job's newest stable version, which is the one that a failed update is rolled back to. */
export function stableDependencies(state: StateReader, job: Job): readonly string[] {
  if (job.Type.endsWith('batch')) return [];
  const versions = job.Stable ? [job] : state.jobVersions(job.Namespace, job.ID);
  return versions.find(({ Stable, Stop }) => Stable && !Stop)?.DependsOn ?? [];
}

/** Whether a Git source has applied any object. */
export const hasAppliedObjects = (state: StateReader, source: GitSource): boolean =>
  state.byIndex('appliedObjects', 'owner', ownerOf(source)).some(Boolean);
