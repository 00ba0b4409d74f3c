// SPDX-License-Identifier: MPL-2.0
// Checks the environment and secrets of a release before anything is built. Pure.

import { AppError } from '#base';
import { environmentSizeError, lostVariablesError, missingSecretError } from '#model';
import { type Finding, findingsOf } from '../convert/findings.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { variablePlaces } from '../read/interpolate.ts';
import type { Inspection } from './inspect.ts';
import { hasLegacySecrets } from './legacy.ts';

/** Returns the values that the project's files have. @throws AppError `invalid` if one is missing, or they are too large */
export function variableItems(
  { job: ID, secretItems, variableNames }: ConvertedStack,
  { variable, namespace, record, source }: Pick<Inspection, 'variable' | 'namespace' | 'record' | 'source'>,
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
    else if (!Object.hasOwn(variable?.Items ?? {}, key))
      throw new AppError(
        'invalid',
        missingSecretError(key, { Namespace: namespace, ID }, variable !== undefined),
      );
  const tooLarge = environmentSizeError(items);
  if (tooLarge) throw new AppError('invalid', `${source.filename ?? 'compose.yaml'}: ${tooLarge}`);
  return items;
}

/**
 * Checks a release by a token without access to the job's variable, and returns its notes.
 * @throws AppError `denied` if it needs the variable, or would move secrets from there into the job
 */
export function checkWithoutVariable(
  { job: id, secretItems, environments }: ConvertedStack,
  { job }: Pick<Inspection, 'job'>,
): Finding[] {
  const access = `"read" and "write" on the variable nomad/jobs/${id}`;
  if (secretItems.size > 0 || hasLegacySecrets(job))
    throw new AppError(
      'denied',
      `the token needs ${access}, for ${[...secretItems.keys()].join(', ') || "the project's secrets"}`,
    );
  const hasValues = [...environments.values()].some(({ size }) => size > 0);
  const text = `the environment is in the job, where all who may read jobs see it: to encrypt it, give the token ${access}`;
  return findingsOf('risk', hasValues ? [text] : []);
}
