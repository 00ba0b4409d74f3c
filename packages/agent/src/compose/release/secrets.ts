// SPDX-License-Identifier: MPL-2.0
// Checks the environment and secrets of a release before anything is built. Pure.

import { AppError } from '#base';
import { environmentSizeError, lostVariablesError, missingSecretError } from '#model';
import type { ConvertedStack } from '../convert/stack.ts';
import { variablePlaces } from '../read/interpolate.ts';
import type { Inspection } from './inspect.ts';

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
