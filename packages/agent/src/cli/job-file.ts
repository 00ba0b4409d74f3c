// SPDX-License-Identifier: MPL-2.0
// Reads a job file for `job run`, `plan` and `validate`: from a path, URL or standard input, in HCL or JSON.

import { dirname, resolve } from 'node:path';
import { ApiError, type Input, type JobSpec, type JobSubmission } from '@serai/api';
import { AppError, systemRandom, UsageError } from '#base';
import { localFiles, type ParsedJob, parseJob, type SensitiveValues, submittedVariables } from '#jobspec';
import type { CommandContext } from './command.ts';
import { readDocument } from './common-flags.ts';
import { downloadText, fileUrlPath, isRemoteSource, type RemoteFile } from './connection/download.ts';
import { isCanceled } from './failure.ts';
import type { Flags } from './flags.ts';

/**
 * Returns the first syntax error of each template with `data`. A template with only a `source` is read on the client.
 * The CLI checks them, so that servers never parse a tenant's template.
 */
async function templateProblems(job: Input<JobSpec>): Promise<string[]> {
  const templates = (job.TaskGroups ?? []).flatMap((group) =>
    (group?.Tasks ?? []).flatMap((task) =>
      (task?.Templates ?? []).map((template) => ({
        ...template,
        where: `task "${task.Name}" in group "${group.Name}"`,
      })),
    ),
  );
  if (templates.length === 0) return [];
  const { TaskTemplate } = await import('#template');
  return templates.flatMap(({ EmbeddedTmpl, DestPath, LeftDelim, RightDelim, where }) => {
    const options = { name: DestPath ?? '', left: LeftDelim ?? '', right: RightDelim ?? '' };
    try {
      TaskTemplate.parse(EmbeddedTmpl ?? '', { ...options, strict: false, denied: [] });
      return [];
    } catch (error) {
      return [`${where}: ${AppError.from(error).message}`];
    }
  });
}

/** Maximum size in bytes of a job file that the CLI reads, the same as the API's limit. Larger files are rejected. */
const maxFileBytes = 4 * 1024 * 1024;

/** A parsed job file, with its warnings and source. */
export interface JobFile {
  readonly job: Input<JobSpec>;
  readonly warnings: readonly string[];
  /** Unknown keys of a JSON job, which are ignored. Servers warn about them too. */
  readonly leftOut: readonly string[];
  /** Syntax errors in inline templates. `warnings` has them too, since servers accept such a job. */
  readonly templateErrors: readonly string[];
  /** The source and variables, submitted with the job so that they can be shown later. */
  readonly submission: Input<JobSubmission>;
  readonly sensitive: SensitiveValues;
  /** Adds the file position to each mistake in a driver's `config` that a server's errors or warnings name. */
  readonly withPositions: (text: string) => string;
}

/** Reads and parses a job file, applying the `-var` and `-var-file` flags. */
export async function readJobFile(
  context: CommandContext,
  flags: Flags<'var-file' | 'var' | 'hcl2-strict' | 'hcl1'>,
  path: string,
): Promise<JobFile> {
  const { text: source, name, warnings = [] } = await readSource(context, path);
  if (source.trim() === '') throw new UsageError(`the job file ${JSON.stringify(path)} is empty`);
  const varFiles = await Promise.all(
    flags.list('var-file').map(async (name) => ({
      name,
      text: await readDocument(context, name, 'variable file', maxFileBytes),
    })),
  );
  const directory = path === '-' || isRemoteSource(path) ? context.cwd : dirname(resolve(context.cwd, path));
  const input = {
    source,
    filename: name,
    variables: flags.list('var'),
    varFiles,
    env: context.env,
    strict: flags.bool('hcl2-strict'),
    hcl1: flags.bool('hcl1'),
  };
  const parsed: ParsedJob = parsedFrom(name, () =>
    parseJob(input, { random: systemRandom, files: localFiles(directory), locatesConfigProblems: true }),
  );
  const templateErrors = await templateProblems(parsed.job);
  return {
    job: parsed.job,
    warnings: [...warnings, ...parsed.warnings, ...templateErrors],
    templateErrors,
    leftOut: parsed.leftOut ?? [],
    withPositions: (text) => withPositions(text, parsed.configPositions ?? new Map()),
    submission: { Source: source, Format: parsed.format, ...submittedVariables(input) },
    sensitive: parsed.sensitive ?? new Map(),
  };
}

function withPositions(text: string, positions: ReadonlyMap<string, string>): string {
  return text.replace(/^([ \t]*\* )?(.+)$/gm, (line, bullet: string | undefined, message: string) => {
    const position = positions.get(message);
    return position === undefined ? line : `${bullet ?? ''}${position}: ${message}`;
  });
}

/** Awaits a request that submits a job file, and adds file positions to the server's errors and warnings. */
export async function locatingProblems<T extends { readonly Warnings: string }>(
  file: Pick<JobFile, 'withPositions'>,
  request: Promise<T>,
): Promise<T> {
  try {
    const response = await request;
    return { ...response, Warnings: file.withPositions(response.Warnings) };
  } catch (error) {
    throw error instanceof ApiError ? Object.assign(error, { text: file.withPositions(error.text) }) : error;
  }
}

/** Runs `parse` and adds the file name to errors that lack it, such as those for JSON jobs. */
function parsedFrom(name: string, parse: () => ParsedJob): ParsedJob {
  try {
    return parse();
  } catch (error) {
    const { code, message } = AppError.from(error);
    if (message.includes(name)) throw error;
    throw new AppError(code, `${name}: ${message}`, { cause: error });
  }
}

/** Reads the job source from standard input, a URL or a file. */
async function readSource(
  context: CommandContext,
  path: string,
): Promise<RemoteFile & { readonly warnings?: readonly string[] }> {
  if (path === '-')
    return { text: await readDocument(context, path, 'job file', maxFileBytes), name: 'stdin' };
  if (!isRemoteSource(path)) return await readLocal(context, path);
  try {
    const local = fileUrlPath(path);
    if (local !== undefined)
      return { text: await readDocument(context, local, 'job file', maxFileBytes), name: local };
    return await downloadText(path, { maxBytes: maxFileBytes, signal: context.signal });
  } catch (error) {
    if (isCanceled(error)) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw new Error(`cannot get the job file ${JSON.stringify(path)}: ${reason}`, { cause: error });
  }
}

/**
 * Reads a local job file. Falls back from `x.nomad` to `x.nomad.hcl`, since older tutorials use the former name.
 */
async function readLocal(
  context: CommandContext,
  path: string,
): Promise<RemoteFile & { readonly warnings?: readonly string[] }> {
  try {
    return { text: await readDocument(context, path, 'job file', maxFileBytes), name: path };
  } catch (error) {
    const longer = `${path}.hcl`;
    const text = path.endsWith('.nomad')
      ? await readDocument(context, longer, 'job file', maxFileBytes).catch(() => '')
      : '';
    if (text === '') throw error;
    return { text, name: longer, warnings: [`${path} does not exist; using ${longer}.`] };
  }
}
