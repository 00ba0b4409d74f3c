// SPDX-License-Identifier: MPL-2.0
// The introduction token, with which servers admit a node that they don't know yet.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Node } from '@serai/api';
import { AppError } from '#base';
import type { ClientDependencies, ClientOptions } from '../options.ts';

/** Name of the file in which provisioning tools put a client's introduction token, the same as in Nomad. */
const introductionFile = 'intro_token.jwt';

/**
 * Returns the node's introduction token, or '' if there is none. The file is reread each time, since it may appear
 * while the servers still reject the node.
 */
export async function introductionOf(
  { Name: name, NodePool: pool }: Pick<Node, 'Name' | 'NodePool'>,
  { introToken, stateDir }: Pick<ClientOptions, 'introToken' | 'stateDir'>,
  introduce: ClientDependencies['introduce'],
): Promise<string> {
  if (introduce) return introduce({ name, pool });
  if (introToken) return introToken.reveal().trim();
  const path = join(stateDir, introductionFile);
  try {
    return (await readFile(path, 'utf8')).trim();
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return '';
    throw new AppError('internal', `can't read ${path}`, { cause: error });
  }
}
