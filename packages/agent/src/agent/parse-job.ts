// SPDX-License-Identifier: MPL-2.0
// Parses job files for the HTTP API. The source is untrusted, so file access is disabled and computation is limited.

import type { ComposeBody, ConvertedCompose, Static } from '@serai/api';
import { type Clock, type Random, runCooperatively } from '#base';
import type { ParseJob } from '#http';
import { formatHcl, parseJobAsync } from '#jobspec';
import { canonicalizeSubmitted, checkJobSize, type Oversubscription } from '#model';

/** Returns the job file parser behind `/v1/jobs/parse`. */
export function jobParser(deps: {
  readonly random: Random;
  readonly clock: Clock;
  readonly region: string;
}): ParseJob {
  return async ({ source, variables, flags, canonicalize, hcl1 }) => {
    const varFiles = variables === '' ? [] : [{ name: 'variables', text: variables }];
    const { job } = await parseJobAsync({ source, filename: 'job', varFiles, variables: flags, hcl1 }, deps);
    if (canonicalize) return await runCooperatively(canonicalizeSubmitted(job, { region: deps.region }));
    await runCooperatively(checkJobSize(job));
    return job;
  };
}

/** Converts a Docker Compose file for `/v1/jobs/compose`. The importer is loaded on first use. */
export async function convertCompose(
  request: Static<typeof ComposeBody>,
  oversubscription: Oversubscription,
): Promise<Static<typeof ConvertedCompose>> {
  const { convertPastedCompose } = await import('#compose');
  const { Compose: text, Name: name, Env: env, Hostname: hostname } = request;
  const {
    job,
    hcl,
    notes,
    options,
    secrets = null,
  } = convertPastedCompose({ text, name, env, hostname, oversubscription });
  return {
    JobHCL: formatHcl(hcl, `${job}.nomad.hcl`),
    Notes: notes,
    SecretsPath: `nomad/jobs/${job}`,
    Secrets: secrets,
    ...(request.ForRelease && { Options: options }),
  };
}
