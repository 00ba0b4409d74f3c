// SPDX-License-Identifier: MPL-2.0
// The API calls of the job editor: parse, plan and register.

import {
  ApiError,
  type Input,
  type Job,
  type JobPlanResult,
  type JobSpec,
  type JobSubmission,
  make,
  type Operation,
  type ReleaseOptions,
  type ResponseOf,
  routes,
  unlessStatus,
  Variable,
} from '@serai/api';
import { client, findExisting, linkTo } from '../../../app/index.ts';
import { inNamespace } from '../../../strings/design.ts';
import { readableErrors } from '../../../strings/error-list.ts';
import { composeStrings, firstAppStrings } from '../../../strings/first-app.ts';

/** A task group whose current count differs from that in its job file. */
interface ScaledGroup {
  readonly name: string;
  readonly count: number;
  readonly inFile: number;
}

/** The contents of the job editor: the job file and its variable values. */
export interface JobDraft {
  readonly source: string;
  readonly variables: string;
  /** The namespace of the job, unless its file names one. */
  readonly namespace: string;
  /** The job's modify index when its file was loaded, or when the user chose to overwrite a later change. */
  readonly baseIndex?: number;
  /** The groups that were scaled after the file was submitted. */
  readonly scaled?: readonly ScaledGroup[];
  /** Whether to override soft-mandatory Sentinel policies. */
  readonly override?: boolean;
  /** The `-var` flags that the edited version was submitted with. */
  readonly flags: Readonly<Record<string, string>> | null;
  /** The sensitive variables without a value whose defaults the user has accepted. */
  readonly defaulted?: readonly string[];
  /** Secrets that the job reads from a variable, which is created just before the job is registered. */
  readonly secrets?: { readonly path: string; readonly items: Readonly<Record<string, string>> } | undefined;
  /** The Compose file that the job file was converted from, and the notes of the conversion. */
  readonly converted?:
    | { readonly from: string; readonly notes: readonly string[]; readonly options: ReleaseOptions }
    | undefined;
}

/** The contents of the web UI's job editor, together with the parsed job and its scheduler plan. */
export interface PlannedJob {
  readonly draft: JobDraft;
  readonly job: Input<JobSpec>;
  /** The job that running the plan creates or changes. */
  readonly target: { readonly ID: string; readonly Namespace: string };
  readonly result: JobPlanResult;
  /** The items of a Compose file that are stored with other values. The job's diff does not show them. */
  readonly differing: readonly string[];
}

/**
 * Loads a job version's job file for the web UI's job editor, or the job as JSON if the file isn't stored. A null
 * `version` selects that of `job`.
 */
export async function loadDraft(
  job: Pick<Job, 'ID' | 'Namespace' | 'Version' | 'JobModifyIndex'>,
  version: string | null,
): Promise<JobDraft> {
  const target = { params: { id: job.ID }, options: { namespace: job.Namespace } };
  const { Versions } = await client().value(routes.jobs.versions, target);
  const found = Versions?.find(({ Version }) => String(Version) === (version ?? String(job.Version)));
  if (!found) throw new ApiError(404, 'job version not found');
  const fileOf = (of: Job): Promise<JobSubmission | null | undefined> =>
    findExisting(client().value(routes.jobs.submission, { ...target, query: { version: of.Version } }));
  // Stopping creates a version without a job file. Running the draft starts the job again.
  const lastRun = found.Stop
    ? Versions?.find(({ Version, Stop }) => Version < found.Version && !Stop)
    : undefined;
  const kept = (await fileOf(found)) ?? (lastRun && (await fileOf(lastRun)));
  const draft = {
    source: kept?.Source ?? JSON.stringify({ ...found, Region: undefined, Stop: false }, undefined, 2),
    variables: kept?.Variables ?? '',
    flags: kept?.VariableFlags ?? null,
    namespace: job.Namespace,
    baseIndex: job.JobModifyIndex,
  };
  return found.Version > 0 && found.Version === job.Version
    ? { ...draft, scaled: await scaledGroups(draft, found) }
    : draft;
}

async function scaledGroups(draft: JobDraft, job: Job): Promise<ScaledGroup[]> {
  // A file that can't be parsed must still open. Planning it reports the error.
  const parsed = await parse(draft).catch(() => undefined);
  return (job.TaskGroups ?? []).flatMap(({ Name: name, Count: count }) => {
    const group = parsed?.TaskGroups?.find((each) => each?.Name === name);
    const inFile = group?.Count ?? group?.Scaling?.Min ?? 1;
    return group && inFile !== count ? [{ name, count, inFile }] : [];
  });
}

/** Replaces the Compose file in a draft with the job file that the server has converted it to. */
export const convertedDraft = (
  draft: JobDraft,
  { JobHCL, Notes, SecretsPath, Secrets, Options }: ResponseOf<typeof routes.jobs.convertCompose>,
): JobDraft => ({
  ...draft,
  source: JobHCL,
  secrets: Secrets ? { path: SecretsPath, items: Secrets } : undefined,
  converted: { from: draft.source, notes: Notes ?? [], options: Options ?? {} },
});

/** Whether the source is JSON, as `job inspect` prints it, rather than HCL. */
const isJson = (source: string): boolean => source.trimStart().startsWith('{');

/** @throws SyntaxError for JSON, ApiError for HCL */
async function parse({ source, variables, flags, namespace }: JobDraft): Promise<Input<JobSpec>> {
  if (isJson(source)) {
    const value = JSON.parse(source) as { readonly Job?: Input<JobSpec> };
    return value.Job ?? (value as Input<JobSpec>);
  }
  return await client().value(routes.jobs.parse, {
    options: { namespace },
    body: {
      JobHCL: source,
      Variables: variables,
      VariableFlags: flags,
      Canonicalize: false,
      hclv1: false,
    },
  });
}

/** Parses the contents of the web UI's job editor and requests the job's scheduler plan, with a diff. */
export async function plan(draft: JobDraft): Promise<PlannedJob> {
  const parsed = await parse(draft);
  const target = { ID: parsed?.ID ?? '', Namespace: parsed?.Namespace || draft.namespace };
  if (draft.secrets && draft.secrets.path !== `nomad/jobs/${target.ID}`)
    throw new Error(composeStrings.renamed(draft.secrets.path));
  const job = { ...parsed, Namespace: target.Namespace };
  const result = await client().value(routes.jobs.plan, {
    params: { id: target.ID },
    options: { namespace: target.Namespace },
    body: { Job: job, Diff: true, PolicyOverride: draft.override === true },
  });
  return { draft, job, target, result, differing: await differingItems(draft, target.Namespace) };
}

async function differingItems({ converted, secrets }: JobDraft, namespace: string): Promise<string[]> {
  if (!converted || !secrets) return [];
  const request = { params: { path: secrets.path }, options: { namespace } };
  const stored = await unlessStatus([403, 404], client().value(routes.variables.get, request));
  return Object.entries(secrets.items).flatMap(([key, value]) =>
    (stored?.Items?.[key] ?? value) === value ? [] : key,
  );
}

/** Creates the variable with a job's secrets. One that already has these values is kept, and no other is replaced. */
async function saveSecrets(
  { path, items }: NonNullable<JobDraft['secrets']>,
  namespace: string,
): Promise<void> {
  const target = { params: { path }, options: { namespace } };
  const existing = await findExisting(client().value(routes.variables.get, target));
  if (!existing)
    await client().value(routes.variables.put, {
      ...target,
      query: { cas: 0 },
      body: make(Variable, { Path: path, Namespace: namespace, Items: items }),
    });
  else if (Object.entries(items).some(([key, value]) => existing.Items?.[key] !== value))
    throw new Error(firstAppStrings.variableExists(inNamespace(path, namespace)));
}

/** Registers a planned job, after saving its secrets. The server rejects it if the job has changed since the plan. */
export async function registerPlannedJob({ draft, job, target, result }: PlannedJob): Promise<void> {
  if (draft.secrets) await saveSecrets(draft.secrets, target.Namespace);
  const Submission: Input<JobSubmission> = {
    Source: draft.source,
    Format: isJson(draft.source) ? 'json' : 'hcl2',
    Variables: draft.variables,
    VariableFlags: draft.flags,
  };
  await client().value(routes.jobs.register, {
    options: { namespace: target.Namespace },
    body: {
      Job: job,
      Submission,
      EnforceIndex: true,
      JobModifyIndex: result.JobModifyIndex,
      PolicyOverride: draft.override === true,
    },
  });
}

/** Runs a planned job, as a release if it is from a Compose file. Returns the link to its page. */
export async function runPlannedJob(planned: PlannedJob): Promise<string> {
  const { draft, job, target, result } = planned;
  const mustWait = result.JobModifyIndex === 0 && Object.keys(result.FailedTGAllocs ?? {}).length > 0;
  // A release can't override a policy, or wait for a first node that can run it.
  if (!draft.converted || !job?.Meta?.['compose_project'] || draft.override || mustWait) {
    await registerPlannedJob(planned);
    return linkTo.job(target);
  }
  // Without a `Basis`, the servers reject a release that would move an existing project's data.
  const operation = await client().value(routes.project.release, {
    options: { namespace: target.Namespace },
    body: {
      Job: job,
      Items: draft.secrets?.items ?? null,
      Options: { ...draft.converted.options, Source: draft.source, JobModifyIndex: result.JobModifyIndex },
    },
  });
  await untilStored(operation);
  return linkTo.app(target);
}

/** Milliseconds between two looks at a release that has not stored its job yet. */
const storedEveryMs = 500;

/** Waits for a release's last step. Until then it may be rejected, and the editor must keep its contents. */
async function untilStored({ ID, Namespace }: Operation): Promise<void> {
  for (;;) {
    const now = await client().value(routes.operation.get, {
      params: { id: ID },
      options: { namespace: Namespace },
    });
    if (now.Position >= (now.Steps?.length ?? 0) - 1) return;
    if (now.Error !== '') throw new Error(readableErrors(now.Error));
    await new Promise((resolve) => setTimeout(resolve, storedEveryMs));
  }
}
