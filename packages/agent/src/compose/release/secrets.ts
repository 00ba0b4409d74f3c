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
import type { Inspection } from './inspect.ts';
import type { ComposeSession } from './session.ts';

/** Returns a project with the values that the cluster stores for it, or with stand-ins if the token may not read them. */
export async function withClusterValues(
  { client, namespace }: ComposeSession,
  source: ComposeProject,
): Promise<ComposeProject> {
  if (namespace === '*') return source;
  const { job: id } = composeNames(source);
  const record = await unlessStatus([404], client.value(routes.project.get, { params: { id } }));
  const stored = record?.StoredValues ?? [];
  const missing = stored.filter(({ Name }) => source.variables?.[Name] === undefined);
  if (missing.length === 0) return source;

  const input = { params: { path: projectVariablePath(id) }, query: { by_name: true } };
  const read = (await unlessStatus([403], client.value(routes.variables.get, input)))?.Items;
  const values = missing.map(({ Name, IsEmpty }) => [
    Name,
    IsEmpty ? '' : (read?.[Name] ?? standInFor(Name)),
  ]);
  const unreadable = missing.flatMap(({ Name, IsEmpty }) => (IsEmpty || read?.[Name] ? [] : Name));
  const fixed = record?.EnvNames?.flatMap(({ Name, State }) => (State === 'fixed' ? Name : [])) ?? [];
  return { ...source, cluster: { values: Object.fromEntries(values), unreadable, fixed } };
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
