// SPDX-License-Identifier: MPL-2.0
// Moves the secrets of a release or a run into the project's variable. Where that would fail a request or restart a
// service, they stay in the job, with a warning.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import {
  concealRoutes,
  environmentSizeError,
  hasHandwrittenReader,
  projectVariablePath,
  runItems,
} from '#model';
import { findVariable } from '#state';
import { storageCheck } from '../admission/storage-quota.ts';
import type { AccessGuard } from '../authz/guard.ts';
import type { ProjectContext } from './context.ts';

type Items = ReadonlyMap<string, string>;

const exposureWarning = (what: string, why: string): string =>
  `all who may read jobs can see ${what}, because ${why}`;

/** Returns why a project's variable can't get more items for this caller, if it can't. */
function storageProblem(
  context: ProjectContext,
  guard: AccessGuard,
  job: Job,
  items: Items,
): string | undefined {
  const state = context.store.snapshot();
  const variable = { namespace: job.Namespace, path: projectVariablePath(job.ID) };
  const exists = findVariable(state, variable) !== undefined;

  // Once a project has a variable, its purge needs "destroy".
  const needed = exists ? (['write'] as const) : (['write', 'destroy'] as const);
  const lacking = needed.find((capability) => !guard.allows({ on: 'variable', ...variable, capability }));
  if (lacking) return `the token lacks "${lacking}" on the variable ${variable.path}`;
  if (hasHandwrittenReader(job)) return `a handwritten template reads the variable ${variable.path}`;

  const { region } = context.options;
  const check = storageCheck(state, { namespace: job.Namespace, region, kind: 'variables' });
  try {
    check(Buffer.byteLength(JSON.stringify([...items])));
  } catch (error) {
    return AppError.from(error).message;
  }
  return environmentSizeError(items);
}

/** A job that was converted from a project's files, with its job file and its values. */
interface Conversion {
  readonly job: Job;
  readonly source: string;
  readonly items: Items;
}

/** Moves the password hashes and request headers of a job's routes from its public tags to its variable's items. */
export function withConcealedRoutes(
  context: ProjectContext,
  guard: AccessGuard,
  given: Conversion,
): Conversion & { readonly warnings: readonly string[] } {
  const { job, source, items } = concealRoutes(given.job, given.source);
  if (items.size === 0) return { ...given, warnings: [] };

  const all = new Map([...given.items, ...items]);
  const why = storageProblem(context, guard, job, items) ?? environmentSizeError(all);
  if (why)
    return { ...given, warnings: [exposureWarning("the routes' password hashes and request headers", why)] };
  return { job, source, items: all, warnings: [] };
}

/** Returns the variable items that store a one-off run's environment, or none if it has to stay in the run's job. */
export function concealedRunEnv(
  context: ProjectContext,
  guard: AccessGuard,
  { parent, env }: { readonly parent: Job; readonly env: Readonly<Record<string, string>> | null },
): { readonly items: Items; readonly warnings: readonly string[] } {
  const settable = runItems(env);
  const items = new Map(settable.map(({ item, value }) => [item, value]));
  const why = items.size > 0 && storageProblem(context, guard, parent, items);
  if (why) return { items: new Map(), warnings: [exposureWarning("this run's variables", why)] };

  const others = new Set(Object.keys(env ?? {})).difference(new Set(settable.map(({ name }) => name)));
  const warnings = [...others].map((name) =>
    exposureWarning(`the value of ${name}`, 'no template can set that name'),
  );
  return { items, warnings };
}
