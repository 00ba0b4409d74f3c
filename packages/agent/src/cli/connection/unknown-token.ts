// SPDX-License-Identifier: MPL-2.0
// Explains why a cluster does not know the token of the saved context.

import { dataDirLayout, wasRemovedFromCluster } from '#bootstrap';
import type { ApiFlag } from '../api-flags.ts';
import { readContextIfValid } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';
import { apiSettings, type Environment } from './settings.ts';

/** Returns the hint for a token that the cluster does not know, or undefined unless it came from the saved context. */
export function savedTokenHint(flags: Flags<ApiFlag>, env: Environment): string | undefined {
  if (flags.has('token') || env['NOMAD_TOKEN']) return undefined;
  const { saved } = apiSettings(flags, env, readContextIfValid);
  if (saved?.tokenFile === undefined) return undefined;
  const { tokenFile, dataDir } = saved;
  if (dataDir !== '' && wasRemovedFromCluster(dataDirLayout(dataDir)))
    return `This machine was removed from its cluster, which no longer knows the token saved in ${tokenFile}. Run "serai reset -data-dir=${dataDir}", and join it again.`;
  return `This cluster does not know the token saved in ${tokenFile}: it was deleted, for example with its machine, was rotated, has expired, or belongs to another cluster. Get new credentials with "serai context invite" on a server, or pass a token in -token or NOMAD_TOKEN.`;
}
