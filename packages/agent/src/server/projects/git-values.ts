// SPDX-License-Identifier: MPL-2.0
// What a change of a project's values means for the Git source that releases it.

import type { Project_Env } from '@serai/api';
import { AppError } from '#base';
import { environmentSizeError } from '#model';
import { findProject, gitOverride, gitSourceOfProject, type Tx, withGitRetry } from '#state';
import type { Args } from '../core/endpoint.ts';
import { openGitSecrets, sealGitSecrets } from '../keyring/git-secrets.ts';
import type { ProjectContext, ProjectName } from './context.ts';

/** Keeps values with a Git source for its first release. Returns false if the project exists, or no source waits for it. */
export function storeFirstValues(
  { keyring, clock }: ProjectContext,
  tx: Tx,
  { Namespace, ID }: ProjectName,
  { Items, Unset }: Args<typeof Project_Env>,
): boolean {
  const source = findProject(tx, Namespace, ID) ? undefined : gitSourceOfProject(tx, Namespace, ID);
  if (!source) return false;

  const secrets = openGitSecrets(keyring, source);
  const values = new Map(Object.entries({ ...secrets.Values, ...Items }));
  for (const name of Unset ?? [])
    if (!values.delete(name)) throw new AppError('invalid', `no value has the name ${name}`);
  if (!values.keys().every((name) => /^[A-Za-z_]\w{0,127}$/.test(name)))
    throw new AppError(
      'invalid',
      'a name must have up to 128 letters, digits and "_", and not start with a digit',
    );
  const tooLarge = environmentSizeError(values);
  if (tooLarge) throw new AppError('invalid', tooLarge);

  const Sealed = sealGitSecrets(keyring, source.Name, { ...secrets, Values: Object.fromEntries(values) });
  tx.put('gitSources', withGitRetry({ ...source, Sealed }, clock.nowIso()));
  return true;
}

/**
 * Has a project's Git source retry its newest commit with new values, unless it is released and they need no new release. If
 * they only may need one, it is not retried when that would undo a manual change, such as a rollback or a stop.
 */
export function retryWithNewValues(
  tx: Tx,
  { Namespace, ID }: ProjectName,
  {
    needsRelease,
    mayNeedRelease,
    nowIso,
  }: Readonly<Record<'needsRelease' | 'mayNeedRelease', boolean>> & { readonly nowIso: string },
): void {
  const source = gitSourceOfProject(tx, Namespace, ID);
  if (!source) return;
  const isReleased = source.Commits?.[0]?.State === 'released';
  if (!isReleased || needsRelease || (mayNeedRelease && !gitOverride(tx, source)))
    tx.put('gitSources', withGitRetry(source, nowIso));
}
