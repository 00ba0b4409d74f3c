// SPDX-License-Identifier: MPL-2.0
// Keeps a default from replacing a value that an older release used but didn't store by name. This applies until a project
// has recorded its files. Nothing says whether such a value came from `.env` or was the default itself. Pure.
//
// Example: the project runs `app:${TAG:-latest}` as `app:2`. A release from a machine without `TAG` would switch to
// `app:latest`, so it is rejected.

import type { Job, ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import { composeCommand, findTaskGroup, publicChanges, spanTexts } from '#model';
import { currentRelease, type ProjectRow } from '#state';
import type { ProjectValues } from '../jobs/project-values.ts';

interface Release {
  readonly current: Job;
  readonly next: Job;
  /** The stored key of each item that its files have. */
  readonly items: ReadonlyMap<string, string>;
  readonly values: ProjectValues;
  readonly options: ReleaseOptions;
}

/** @throws AppError `invalid` if a release changes something that may depend on a variable for which it has no value */
export function checkNoValueFallsToDefault(project: ProjectRow | undefined, release: Release): void {
  const { next, options } = release;
  const inputs = currentRelease(project)?.Inputs;
  // Releases that recorded no files stored no values by name either, so only the first one after them is at risk.
  const isFirstToRecordFiles = inputs && !inputs.Files && options.Files;
  if (!isFirstToRecordFiles) return;
  const provided = Object.keys({ ...options.Values, ...options.ClusterValues });
  const lost = [...new Set([...changedInItems(release), ...changedInJob(release)])].filter(
    (name) => inputs.Variables.includes(name) && !provided.includes(name),
  );
  if (lost.length > 0)
    throw new AppError(
      'invalid',
      `a default could replace the value of ${lost.join(', ')}, which no release has stored yet: release once with a value in .env or the environment, even if that is the default. To see what runs, use "${composeCommand(next, 'env export')}" and "serai job inspect -namespace=${next.Namespace} ${next.ID}"`,
    );
}

/** Returns the variables whose text in a stored value, such as a service's environment, differs from what runs. */
const changedInItems = ({ items, values }: Release): string[] =>
  [...items].flatMap(([item, key]) => {
    const running = spanTexts(values.filled(values.keyOf(item)));
    const released = spanTexts(values.filled(key));
    return [...released.keys()].filter(
      (name) => running.has(name) && running.get(name) !== released.get(name),
    );
  });

/** Returns the variables that may have changed the job itself. It doesn't say where it uses which, so all are suspects. */
function changedInJob({ current, next, options }: Release): readonly string[] {
  const { FixedVariables, BuildVariables, FixedCounts, UsedNames } = options;
  const { hasNewSettings, hasNewImages } = publicChanges(current, next);
  const isScaled = FixedCounts?.some((name) => {
    const before = findTaskGroup(current, name);
    return before && (before.StoppedCount ?? before.Count) !== findTaskGroup(next, name)?.Count;
  });
  // A release of only some services lists the variables that those use.
  const isUsed = (name: string): boolean => UsedNames?.includes(name) ?? true;
  if (hasNewSettings || isScaled) return (FixedVariables ?? []).filter(isUsed);
  return hasNewImages ? (BuildVariables ?? []).filter(isUsed) : [];
}
