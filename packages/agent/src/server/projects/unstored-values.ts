// SPDX-License-Identifier: MPL-2.0
// Until a project has recorded its files, it may run with values that it doesn't store by name. Nothing says whether a
// text was such a value or a default, so it can't complete a release, and a default must not replace it. Pure.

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

/** @throws AppError `invalid` if the default of a name that a release lacks could replace another text */
export function checkNoValueFallsToDefault(project: ProjectRow | undefined, release: Release): void {
  const { next, options } = release;
  const inputs = currentRelease(project)?.Inputs;
  if (!inputs || inputs.Files || !options.Files) return;
  const known = Object.keys({ ...options.Values, ...options.ClusterValues });
  const lost = [...new Set([...changedInItems(release), ...changedInJob(release)])].filter(
    (name) => inputs.Variables.includes(name) && !known.includes(name),
  );
  if (lost.length > 0)
    throw new AppError(
      'invalid',
      `a default could replace the value of ${lost.join(', ')}, which no release has stored yet: release once with a value in .env or the environment, even if that is the default. To see what runs, use "${composeCommand(next, 'env export')}" and "serai job inspect -namespace=${next.Namespace} ${next.ID}"`,
    );
}

const changedInItems = ({ items, values }: Release): string[] =>
  [...items].flatMap(([item, key]) => {
    const live = spanTexts(values.filled(values.keyOf(item)));
    return [...spanTexts(values.filled(key))].flatMap(([name, text]) =>
      (live.get(name) ?? text) !== text ? name : [],
    );
  });

/** The job doesn't say where it has a name, so any changed setting may come from any of them. */
function changedInJob({ current, next, options }: Release): readonly string[] {
  const { FixedVariables, BuildVariables, FixedCounts, UsedNames } = options;
  const { hasNewSettings, hasNewImages } = publicChanges(current, next);
  const isScaled = FixedCounts?.some((name) => {
    const before = findTaskGroup(current, name);
    return before && (before.StoppedCount ?? before.Count) !== findTaskGroup(next, name)?.Count;
  });
  const names = hasNewSettings || isScaled ? FixedVariables : hasNewImages ? BuildVariables : [];
  return (names ?? []).filter((name) => UsedNames?.includes(name) ?? true);
}
