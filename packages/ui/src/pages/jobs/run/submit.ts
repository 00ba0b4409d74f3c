// SPDX-License-Identifier: MPL-2.0
// The API calls of the job editor: parse, plan and register.

import {
  ApiError,
  type Input,
  type JobPlanResult,
  type JobSpec,
  type JobSubmission,
  routes,
} from '@serai/api';
import { client } from '../../../app/index.ts';

/** The contents of the job editor: the job file and its variable values. */
export interface JobDraft {
  readonly source: string;
  readonly variables: string;
  /** The `-var` flags that the edited version was submitted with. */
  readonly flags: Readonly<Record<string, string>> | null;
}

/** The contents of the web UI's job editor, together with the parsed job and its scheduler plan. */
export interface PlannedJob {
  readonly draft: JobDraft;
  readonly job: Input<JobSpec>;
  readonly result: JobPlanResult;
}

/** Loads a version's job file, or the job as JSON if the file isn't stored. A null `version` selects the newest. */
export async function loadDraft(
  job: { readonly ID: string; readonly Namespace: string },
  version: string | null,
): Promise<JobDraft> {
  const target = { params: { id: job.ID }, options: { namespace: job.Namespace } };
  const { Versions } = await client().value(routes.jobs.versions, target);
  const found = Versions?.find(({ Version }) => version === null || String(Version) === version);
  if (!found) throw new ApiError(404, 'job version not found');
  try {
    const kept = await client().value(routes.jobs.submission, {
      ...target,
      query: { version: found.Version },
    });
    return { source: kept.Source, variables: kept.Variables, flags: kept.VariableFlags };
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 404) throw error;
    return { source: JSON.stringify(found, undefined, 2), variables: '', flags: null };
  }
}

/** Whether the source is JSON, as `job inspect` prints it, rather than HCL. */
const isJson = (source: string): boolean => source.trimStart().startsWith('{');

/** @throws SyntaxError for JSON, ApiError for HCL */
async function parse({ source, variables, flags }: JobDraft): Promise<Input<JobSpec>> {
  if (isJson(source)) {
    const value = JSON.parse(source) as { readonly Job?: Input<JobSpec> };
    return value.Job ?? (value as Input<JobSpec>);
  }
  const given = Object.entries(flags ?? {}).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
  return await client().value(routes.jobs.parse, {
    body: {
      JobHCL: source,
      Variables: [variables, ...given].filter((text) => text !== '').join('\n'),
      Canonicalize: false,
      hclv1: false,
    },
  });
}

const namespaceOf = (job: Input<JobSpec>): string => job?.Namespace || 'default';

/** Parses the contents of the web UI's job editor and requests the job's scheduler plan, with a diff. */
export async function plan(draft: JobDraft): Promise<PlannedJob> {
  const job = await parse(draft);
  const result = await client().value(routes.jobs.plan, {
    params: { id: job?.ID ?? '' },
    options: { namespace: namespaceOf(job) },
    body: { Job: job, Diff: true },
  });
  return { draft, job, result };
}

/** Registers a planned job. The server rejects it if the job has changed since the plan. */
export async function registerPlannedJob({ draft, job, result }: PlannedJob): Promise<void> {
  const Submission: Input<JobSubmission> = {
    Source: draft.source,
    Format: isJson(draft.source) ? 'json' : 'hcl2',
    Variables: draft.variables,
    VariableFlags: draft.flags,
  };
  await client().value(routes.jobs.register, {
    options: { namespace: namespaceOf(job) },
    body: { Job: job, Submission, EnforceIndex: true, JobModifyIndex: result.JobModifyIndex },
  });
}
