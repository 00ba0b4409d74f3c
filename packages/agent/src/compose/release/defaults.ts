// SPDX-License-Identifier: MPL-2.0
// Finds the defaults that a Compose command has: those of its environment, its cluster or its project, in that order.

import { firstRelease, hasApiReason, routes, unlessStatus } from '@serai/api';
import { AppError } from '#base';
import { type ComposeDefaults, checkComposeDefaults, composeDefaults } from '#model';
import type { ComposeSession } from './session.ts';

const variable = 'SERAI_COMPOSE_DEFAULTS';

/** The defaults of a command. */
export interface CommandDefaults extends ComposeDefaults {
  /** The selection that a release stores in its job, or ''. */
  readonly recorded: string;
  /** Whether the servers lack the capability `composeDefaults`. A deployer's token can't read their version. */
  readonly hasOlderServers: boolean;
}

/** Returns the defaults for a project, which need not exist. */
export async function findComposeDefaults(
  { client, env, warn }: ComposeSession,
  id: string,
): Promise<CommandDefaults> {
  const own = env[variable] ?? '';
  checkComposeDefaults(variable, own);

  const [project, cluster] = await Promise.all([
    unlessStatus([403, 404], client.value(routes.project.get, { params: { id } })),
    unlessStatus([403, 404], client.value(routes.project.defaults, {})).catch((error: unknown) => {
      if (!hasApiReason(error, 'unknown-method')) throw error;
      return undefined;
    }),
  ]);
  if (own && !cluster)
    warn(
      `${variable} applies to health checks only with servers of Serai ${firstRelease('composeDefaults')} or later.`,
    );

  // Earlier servers would restart all services for the changed metadata.
  const recorded = cluster ? own : '';
  return {
    ...composeDefaults(own || cluster?.ComposeDefaults, project),
    recorded,
    hasOlderServers: !cluster,
  };
}

/** Throws if the servers would ignore a key or flag that is as new as the capability `composeDefaults`. */
export function checkServersSupport(name: string, { hasOlderServers }: CommandDefaults): void {
  if (hasOlderServers)
    throw new AppError(
      'unsupported',
      `"${name}" needs servers with Serai ${firstRelease('composeDefaults')}: upgrade them first`,
    );
}
