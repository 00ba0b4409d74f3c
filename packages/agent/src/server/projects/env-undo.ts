// SPDX-License-Identifier: MPL-2.0
// Finds the edit that undoes a project's latest edit of its environment. A rollback keeps such edits.

import { bindingsOf, spanTexts } from '#model';
import { currentRelease, isSuccessfulRelease, type ProjectRow, type StateReader } from '#state';
import type { ProjectValues } from '../jobs/project-values.ts';
import { namedItems, nameUses } from './env-names.ts';
import { projectJob } from './rollout.ts';

/**
 * Returns the earlier value of each name that the current release has changed, or null where that is the files' value.
 * It is empty unless that release is a finished edit of the environment.
 */
export function undoingChanges(
  state: StateReader,
  project: ProjectRow,
  values: ProjectValues,
): Map<string, string | null> {
  const changes = new Map<string, string | null>();
  const release = currentRelease(project);
  if (release?.Kind !== 'environment' || release.Status === 'running') return changes;
  const before = project.Releases.findLast(
    (each) => each.Number < release.Number && isSuccessfulRelease(each),
  );
  const earlier = bindingsOf(before && state.jobVersion(project.Namespace, project.ID, before.JobVersion));

  for (const use of nameUses(namedItems(projectJob(state, project), project, values))) {
    const key = earlier.get(use.key);
    if (key === undefined || !values.stored.has(key)) continue;
    const item = values.filled(key);
    // If a release has recorded the item's names, each fills a span of its value. Otherwise the name stands for all of it.
    const text = use.isRecorded ? spanTexts(item).get(use.name) : item.value;
    if (text !== undefined && text !== use.text) changes.set(use.name, text === use.old ? null : text);
  }
  return changes;
}
