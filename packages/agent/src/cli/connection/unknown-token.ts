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
  if (!saved || (saved.tokenFile === undefined && !saved.isMachine)) return undefined;
  const { tokenFile, dataDir } = saved;
  if (dataDir !== '' && wasRemovedFromCluster(dataDirLayout(dataDir)))
    return `This machine was removed from its cluster, which no longer knows its token. Run "serai reset -data-dir=${dataDir}", and join it again.`;
  if (saved.isMachine)
    return `This cluster does not know this machine's token. A running server replaces it within seconds, unless it was removed or revoked: run "serai up", or pass a token in -token or NOMAD_TOKEN.`;
  return `This cluster does not know the token saved in ${tokenFile}: it was deleted, for example with its machine, was rotated, has expired, or belongs to another cluster. Get new credentials with "serai context invite" on a server, or pass a token in -token or NOMAD_TOKEN.`;
}
