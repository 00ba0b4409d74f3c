// SPDX-License-Identifier: MPL-2.0
// Moves the secrets of a release or a run from its job to the project's variable. Pure.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import {
  concealRoutes,
  environmentSizeError,
  hasHandwrittenReader,
  isTemplateEnvName,
  projectVariablePath,
  runItems,
  unsettableNameError,
} from '#model';

type Items = ReadonlyMap<string, string>;

/** @throws AppError `invalid` if a project's variable can't hold these items */
function checkStorable(job: Job, items: Items, what: string): void {
  // A template that the user wrote for this variable might print the new items, or restart its task.
  const why = hasHandwrittenReader(job)
    ? `a handwritten template reads the variable ${projectVariablePath(job.ID)}: move its items to another path`
    : environmentSizeError(items);
  if (why) throw new AppError('invalid', `cannot encrypt ${what}, because ${why}`);
}

/** A job that was converted from a project's files, with its job file and its values. */
interface Conversion {
  readonly job: Job;
  readonly source: string;
  readonly items: Items;
}

/** Moves the password hashes and request headers of a job's routes from its public tags to its variable's items. */
export function withConcealedRoutes(given: Conversion): Conversion {
  const { job, source, items } = concealRoutes(given.job, given.source);
  if (items.size === 0) return given;

  const all = new Map([...given.items, ...items]);
  checkStorable(job, all, "the routes' password hashes and request headers");
  return { job, source, items: all };
}

/** Returns the variable items that store a one-off run's environment. */
export function concealedRunEnv(parent: Job, env: Readonly<Record<string, string>> | null): Items {
  const unsettable = Object.keys(env ?? {}).find((name) => !isTemplateEnvName(name));
  if (unsettable !== undefined) throw new AppError('invalid', unsettableNameError(unsettable));

  const items = new Map(runItems(env).map(({ item, value }) => [item, value]));
  if (items.size > 0) checkStorable(parent, items, "this run's variables");
  return items;
}
