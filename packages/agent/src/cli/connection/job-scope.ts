// SPDX-License-Identifier: MPL-2.0
// Selects the namespace and region for a job file: the file, then a flag, then the environment.

import type { Input, JobSpec } from '@serai/api';
import type { ApiFlag } from '../api-flags.ts';
import type { CommandContext } from '../command.ts';
import { readContextIfValid } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';
import { type Api, connect } from './api.ts';

/** Creates the API client for requests about a job file. @throws Error if a flag contradicts the file */
export function connectForJob(context: CommandContext, flags: Flags<ApiFlag>, job: Input<JobSpec>): Api {
  return connect({ ...context, env: jobEnvironment(context, flags, job) }, flags);
}

/** Returns the environment with the job file's namespace and region, and warns if they replace other values. @throws Error if a flag contradicts the file */
export function jobEnvironment(
  context: CommandContext,
  flags: Flags<ApiFlag>,
  job: Input<JobSpec>,
): CommandContext['env'] {
  const env = { ...context.env };
  for (const [name, variable, inFile] of [
    ['namespace', 'NOMAD_NAMESPACE', job.Namespace],
    // In a job, "global" stands for the region that receives it.
    ['region', 'NOMAD_REGION', job.Region === 'global' ? '' : job.Region],
  ] as const) {
    const selected = flags.has(name) ? flags.text(name) : env[variable];
    // The evaluation exists only in the job's region.
    if (name === 'region' && inFile && !selected) env[variable] = inFile;
    // The file also overrides the default namespace of the saved context.
    if (name === 'namespace' && inFile && !selected && readContextIfValid(env)?.namespace)
      env[variable] = inFile;
    if (!inFile || !selected || selected === inFile) continue;
    if (flags.has(name))
      throw new Error(
        `-${name}=${selected} contradicts the job file's ${name} "${inFile}": remove one of them`,
      );
    context.ui.warn(`The job file's ${name} "${inFile}" overrides ${variable}=${selected}.`);
    env[variable] = inFile;
  }
  return env;
}
