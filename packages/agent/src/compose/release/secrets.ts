// SPDX-License-Identifier: MPL-2.0
// Completes the environment and secrets of a release from the cluster, and checks them before anything is built.

import { routes, unlessStatus } from '@serai/api';
import { AppError } from '#base';
import {
  environmentSizeError,
  lostVariablesError,
  missingSecretError,
  projectVariablePath,
  standInFor,
} from '#model';
import type { ComposeProject } from '../convert/convert.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { variablePlaces } from '../read/interpolate.ts';
import { composeNames } from '../read/names.ts';
import { expandEnv, projectFiles } from '../read/project.ts';
import type { Inspection } from './inspect.ts';
import type { ComposeSession } from './session.ts';

/** Returns a project with the values that the cluster stores for it, or with stand-ins if the token may not read them. */
export async function withClusterValues(
  { client, namespace }: ComposeSession,
  source: ComposeProject,
): Promise<ComposeProject> {
  if (namespace === '*') return source;
  const names = composeNames(source);
  const { job: id } = names;
  const record = await unlessStatus([404], client.value(routes.project.get, { params: { id } }));
  const stored = record?.StoredValues ?? [];
  // An empty one may come from a line such as PW=${PW}.
  const missing = stored.filter(({ Name }) => !source.variables?.[Name]);

  const input = { params: { path: projectVariablePath(id) }, query: { by_name: true } };
  const hasValues = missing.some(({ IsEmpty }) => !IsEmpty);
  const read = hasValues ? (await unlessStatus([403], client.value(routes.variables.get, input)))?.Items : {};
  const values = Object.fromEntries(
    missing.map(({ Name, IsEmpty }) => [Name, IsEmpty ? '' : (read?.[Name] ?? standInFor(Name))]),
  );
  const unreadable = missing.flatMap(({ Name, IsEmpty }) => (IsEmpty || read?.[Name] ? [] : Name));
  const fixed = record?.EnvNames?.flatMap(({ Name, State }) => (State === 'fixed' ? Name : [])) ?? [];
  const completed = {
    ...source,
    names,
    cluster: { values, unreadable, fixed, isComplete: Boolean(record?.Files) },
  };
  if (!source.envSources || !source.files) return completed;

  const env = expandEnv(source.envSources, values);
  return {
    ...completed,
    ...env,
    files: projectFiles(source.files.absolute('.'), env.variables, source.files.repository),
  };
}

/** Returns the values that the project's files have. @throws AppError `invalid` if one is missing, or they are too large */
export function variableItems(
  { job: ID, secretItems, variableNames }: ConvertedStack,
  { variable, isVariableDenied, namespace, record, source }: Inspection,
): Map<string, string> {
  const lost = lostVariablesError(
    variableNames.unset,
    record?.Variables ?? [],
    variablePlaces(source.envPaths),
  );
  if (lost) throw new AppError('invalid', lost);
  const items = new Map<string, string>();
  for (const [key, item] of secretItems)
    if ('value' in item) items.set(key, item.value);
    // The servers check this for a token that may not read the variable.
    else if (!isVariableDenied && !Object.hasOwn(variable?.Items ?? {}, key))
      throw new AppError(
        'invalid',
        missingSecretError(key, { Namespace: namespace, ID }, variable !== undefined),
      );
  const tooLarge = environmentSizeError(items);
  if (tooLarge) throw new AppError('invalid', `${source.filename ?? 'compose.yaml'}: ${tooLarge}`);
  return items;
}

/** Returns the stored items that a release can replace, which excludes those from `compose env set`. Empty if they are unreadable. */
export function replaceableValues({ variable, record }: Inspection): Map<string, string> {
  const values = new Map(Object.entries(variable?.Items ?? {}));
  // A name has a revision only while it is set.
  for (const { Name, Revision } of record?.EnvNames ?? []) if (Revision) values.delete(Name);
  return values;
}
