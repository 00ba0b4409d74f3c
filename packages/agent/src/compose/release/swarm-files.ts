// SPDX-License-Identifier: MPL-2.0
// Reads a project's variables as `docker stack deploy` does, which differs from Docker Compose.

import { isDeepStrictEqual } from 'node:util';
import { AppError } from '#base';
import { type ComposeProject, convertCompose } from '../convert/convert.ts';
import { composeNames } from '../read/names.ts';
import { composeEnvFiles, projectFiles, readProjectEnv } from '../read/project.ts';
import type { ExistingProject, UpRequest } from './existing-project.ts';
import type { ComposeSession } from './session.ts';

/**
 * Returns the project with Swarm's variables if `-swarm` or the existing job selects them. Throws if a new project has
 * the volumes of a Swarm stack, the choice changes its job, and none was made: both ways of deploying are common.
 */
export function withSwarmVariables(
  source: ComposeProject,
  { cwd, env }: Pick<ComposeSession, 'cwd' | 'env'>,
  request: Pick<UpRequest, 'envFiles' | 'swarm' | 'profiles'>,
  existing: ExistingProject,
): ComposeProject {
  const { project, job } = composeNames(source);
  const asSwarm = (): ComposeProject => {
    const directory = source.files?.absolute('.') ?? cwd;
    const envFiles = composeEnvFiles(cwd, request.envFiles, {}) ?? [];
    const variables = readProjectEnv(directory, envFiles, { ...env, COMPOSE_PROJECT_NAME: project });
    const files = projectFiles(directory, variables);
    const envFile: typeof files.envFile = (path, _, scope) => files.envFile(path, true, scope);
    return { ...source, name: job, variables, envPaths: envFiles, files: { ...files, envFile } };
  };

  if (request.swarm ?? existing.job?.Meta?.['compose_swarm'] === 'true') return { ...asSwarm(), swarm: true };
  if (request.swarm !== undefined || existing.job || !existing.local?.hasSwarmVolumes) return source;

  const outcome = (each: ComposeProject): unknown => {
    try {
      const { hcl, secrets } = convertCompose({
        ...each,
        profiles: request.profiles,
        allowEgress: true,
      });
      return [hcl, secrets];
    } catch (error) {
      return AppError.from(error).message;
    }
  };
  if (isDeepStrictEqual(outcome(source), outcome(asSwarm()))) return source;
  throw new AppError(
    'conflict',
    `"${project}" has the volumes of a Swarm stack, and Compose gives its variables other values than "docker stack deploy", which ignores .env and reads an env_file literally. Pass -swarm to keep Swarm's values, or -swarm=false if you deployed the output of "docker compose config"`,
  );
}
