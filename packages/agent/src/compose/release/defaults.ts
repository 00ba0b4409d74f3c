// SPDX-License-Identifier: MPL-2.0
// Finds the defaults that a Compose command has: those of its environment, its cluster or its project, in that order.

import { routes, unlessStatus } from '@serai/api';
import { type ComposeDefaults, checkComposeDefaults, composeDefaults } from '#model';
import type { ComposeSession } from './session.ts';

const variable = 'SERAI_COMPOSE_DEFAULTS';

/** The defaults of a command. */
export interface CommandDefaults extends ComposeDefaults {
  /** The selection that a release stores in its job, or ''. */
  readonly recorded: string;
}

/** Returns the defaults for a project, which need not exist. */
export async function findComposeDefaults(
  { client, env }: ComposeSession,
  id: string,
): Promise<CommandDefaults> {
  const own = env[variable] ?? '';
  checkComposeDefaults(variable, own);

  const [project, cluster] = await Promise.all([
    unlessStatus([403, 404], client.value(routes.project.get, { params: { id } })),
    unlessStatus([403], client.value(routes.project.defaults, {})),
  ]);
  return { ...composeDefaults(own || cluster?.ComposeDefaults, project), recorded: own };
}
