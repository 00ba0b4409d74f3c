// SPDX-License-Identifier: MPL-2.0
// Derives what Serai 0.3.0 to 0.5.0 did not record about a Compose project. Pure.

import type { Job, Task } from '@serai/api';
import {
  bindingsOf,
  hasSharedGroups,
  isSameRelease,
  unversionedKey,
  withKeys,
  writableSources,
} from '#model';
import type { StateReader } from '../../reader.ts';
import type { ProjectRow } from '../../tables/project-rows.ts';
/** Whether a mounted path may be missing on its node. Serai 0.3.0 mounted a laptop's read-only files from there. */
export const mayBeLaptopPath = (job: Job, task: Task, source: string): boolean =>
  hasSharedGroups(job) && !writableSources(task).includes(source);

/**
 * Whether a job version repeats a release that tolerated its images' failing checks, as Serai 0.4.0 did. A scaling or a
 * new value must not start to enforce them, and the rollback of a release that they have failed must succeed.
 */
export function toleratesImageChecks(state: StateReader, job: Job): boolean {
  const versions = state.jobVersions(job.Namespace, job.ID);
  const tolerant = versions.filter(({ Release }) => Release && !Release.ChecksImages);
  return tolerant.some((version) => isSameRelease(withKeys(version, bindingsOf(job)), job));
}

/**
 * Returns the keys such as `web__KEY__v2` that a job of Serai 0.4.0 reads. A project gets its record at the latest with
 * its next job version, so that job is among the newest two.
 */
export function legacyAliases(state: StateReader, { Namespace, ID }: Job): string[] {
  const newest = state.jobVersions(Namespace, ID).slice(0, 2);
  const keys = new Set(newest.flatMap((job) => [...bindingsOf(job).values()]));
  return [...keys].filter((key) => key !== unversionedKey(key));
}

/**
 * Returns the live value of each such key. Only other jobs' tasks get them: a template that reads one would otherwise
 * render an empty value, and restart its task with that.
 */
export function aliasItems({ IsAdopted, Aliases = [] }: ProjectRow, live: ReadonlyMap<string, string>) {
  return (IsAdopted ? Aliases : []).flatMap((alias) => {
    const value = live.get(unversionedKey(alias));
    return value === undefined ? [] : [[alias, value] as const];
  });
}
