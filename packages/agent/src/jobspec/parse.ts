// SPDX-License-Identifier: MPL-2.0
// Parses a job file into the job to submit. It holds only the fields that were set, and the server adds defaults.

import { type Input, type JobSpec, parseExactJson } from '@serai/api';
import { decodeTextFile, type Random, stripBom } from '#base';
import {
  type Block,
  Body,
  Diagnostics,
  defaultLimits,
  type FileAccess,
  formatHeadline,
  type HclFile,
  type HclInput,
  type HclLimits,
  inputScope,
  looksLikeJson,
  parseHcl,
  Scope,
  schemaOf,
  standardFunctions,
  type VariableSources,
} from '#hcl';
import { decodeApiJob, isApiJson, isComposeJob, jobKeyProblems, taskConfigProblems } from '#model';
import { jobSpec } from './blocks/job.ts';
import { Decoder } from './decode/decoder.ts';
import { type SensitiveValues, sensitiveValues } from './sensitive-variables.ts';

/** A job file with its variable values. */
export interface ParseJobInput {
  readonly source: string | Uint8Array;
  /** The file name for messages. */
  readonly filename: string;
  /** `-var name=value`, in the order of the command line */
  readonly variables?: readonly string[];
  /** `-var-file`, in the order of the command line */
  readonly varFiles?: readonly HclInput[];
  /** the environment; only `NOMAD_VAR_*` is looked at */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** false: values for variables that the file does not declare are ignored. Default true. */
  readonly strict?: boolean;
  /** `-hcl1`: read by the older grammar (quoted argument names, commas between arguments, no expressions) */
  readonly hcl1?: boolean;
}

/**
 * What the job file parser needs from its caller: a random source, and optional file access and HCL evaluation limits.
 */
export interface ParseJobDependencies {
  /** for uuidv4() and the like */
  readonly random: Random;
  /** The files that HCL's file functions may read. If absent, they report that file access is disabled. */
  readonly files?: FileAccess;
  readonly limits?: HclLimits;
  /** Whether to return `configPositions`. */
  readonly locatesConfigProblems?: boolean;
}

/** The result of parsing a job file. */
export interface ParsedJob {
  readonly job: Input<JobSpec>;
  /** The format name recorded in the job submission. */
  readonly format: 'hcl2' | 'hcl1' | 'json';
  readonly warnings: readonly string[];
  /** Unknown keys in the API's JSON. Absent if there are none. */
  readonly leftOut?: readonly string[];
  /** Positions in the file, by the message with which servers report a mistake in a driver's `config`. */
  readonly configPositions?: ReadonlyMap<string, string>;
  /** Absent if the file has no sensitive variable. */
  readonly sensitive?: SensitiveValues;
}

/**
 * The result of parsing a job file without throwing: the job if it is valid, and the HCL diagnostics. If
 * `diagnostics.limitReached` is set, higher resource limits might succeed.
 */
export interface ParseAttempt {
  readonly parsed: ParsedJob | undefined;
  readonly diagnostics: Diagnostics;
}

/** Parses a job file. @throws AppError that lists each error with its file, line, column, source line and fix */
export function parseJob(input: ParseJobInput, dependencies: ParseJobDependencies): ParsedJob {
  const { parsed, diagnostics } = attemptParse(input, dependencies);
  diagnostics.throwIfErrors();
  if (!parsed) throw diagnostics.toError();
  return parsed;
}

/**
 * Parses a job file and returns errors as diagnostics. It throws only for invalid API JSON, whose errors have no
 * position.
 */
export function attemptParse(input: ParseJobInput, dependencies: ParseJobDependencies): ParseAttempt {
  const diagnostics = new Diagnostics();
  const limits = dependencies.limits ?? defaultLimits;
  const json = readApiJson(input.source, limits);
  if (json !== undefined) {
    const leftOut = jobKeyProblems(json.text).map((problem) => `${input.filename}: ${problem}`);
    const parsed: ParsedJob = { job: decodeApiJob(json.value), format: 'json', warnings: [] };
    return { parsed: leftOut.length > 0 ? { ...parsed, leftOut } : parsed, diagnostics };
  }
  const dialect = input.hcl1 ? 'hcl1' : 'hcl2';
  const file = parseHcl({ name: input.filename, text: input.source }, { diagnostics, limits, dialect });
  // Later steps would only repeat the error.
  if (diagnostics.hasErrors()) return { parsed: undefined, diagnostics: withHint(diagnostics, input) };
  const decoder = new Decoder();
  const { job, sensitive } = readJob(file, { input, dependencies, diagnostics, decoder });
  if (!job || diagnostics.hasErrors()) return { parsed: undefined, diagnostics };
  const warnings = diagnostics.warnings.map(formatHeadline);
  const located = dependencies.locatesConfigProblems
    ? { configPositions: configPositions(job, decoder) }
    : {};
  return {
    parsed: { job, format: dialect, warnings, ...located, ...(sensitive?.size && { sensitive }) },
    diagnostics,
  };
}

function configPositions(job: Input<JobSpec>, decoder: Decoder): Map<string, string> {
  const positions = new Map<string, string>();
  for (const group of job.TaskGroups ?? [])
    for (const task of group.Tasks ?? [])
      for (const { path, message } of taskConfigProblems(task, group, isComposeJob(job))) {
        const range = task.Config && decoder.rangeIn(task.Config, path);
        if (range && !positions.has(message)) positions.set(message, String(range));
      }
  return positions;
}

/** JSON parses much faster than HCL and `job inspect` indents it heavily, so its size limit is higher. */
const jsonAllowance = 4;

/** The text and its value when it is a job in the API's JSON. */
function readApiJson(
  source: string | Uint8Array,
  limits: HclLimits,
): { readonly text: string; readonly value: unknown } | undefined {
  if (source.length > limits.sourceBytes * jsonAllowance) return undefined;
  try {
    const text = typeof source === 'string' ? stripBom(source) : decodeTextFile(source);
    if (!looksLikeJson(text)) return undefined;
    const value = parseExactJson(text);
    return isApiJson(value) ? { text, value } : undefined;
  } catch {
    // The HCL parser reports what is wrong with the JSON, with its place.
    return undefined;
  }
}

/** Errors that are valid syntax in HCL 1. */
const oldGrammar = new Set(['Invalid argument name', 'Unexpected comma after argument']);

function withHint(diagnostics: Diagnostics, input: ParseJobInput): Diagnostics {
  const first = diagnostics.errors.find((each) => oldGrammar.has(each.summary));
  if (!first || input.hcl1) return diagnostics;
  diagnostics.error(
    'Failed to parse using HCL 2',
    'The file seems to be written for HCL 1. Correct the places above (a map with quoted keys is written with "=", as in env = { "KEY" = "value" }), or use the older grammar with -hcl1.',
  );
  return diagnostics;
}

interface ReadContext {
  readonly input: ParseJobInput;
  readonly dependencies: ParseJobDependencies;
  readonly diagnostics: Diagnostics;
  readonly decoder: Decoder;
}

const topSchema = schemaOf([], { job: ['id'], variable: ['name'], variables: [], locals: [] });

function readJob(file: HclFile, context: ReadContext): Partial<Pick<ParsedJob, 'job' | 'sensitive'>> {
  const { diagnostics } = context;
  const root = new Body(file.body, rootScope(context), { dynamicBlocks: true });
  const content = root.content(topSchema);
  const scope = inputScope(content.blocks, sourcesOf(context.input), root.scope);
  const block = onlyJob(content.blocksOf('job'), root, diagnostics);
  // A value that is missing or wrong would be reported again wherever it is used.
  if (!block || diagnostics.hasErrors()) return {};
  const bound: Block = { ...block, body: block.body.withScope(scope) };
  const job = context.decoder.block(bound, jobSpec) as Input<JobSpec> | null | undefined;
  return job ? { job, sensitive: sensitiveValues(content.blocks, scope) } : {};
}

function rootScope(context: ReadContext): Scope {
  const { random, files, limits } = context.dependencies;
  return Scope.root({
    diagnostics: context.diagnostics,
    functions: standardFunctions(files ? { random, files } : { random }),
    // ${node.class}, ${NOMAD_PORT_http} and the like are for the client.
    unknown: 'text',
    ...(limits ? { limits } : {}),
  });
}

function sourcesOf(input: ParseJobInput): VariableSources {
  return {
    environment: input.env ?? {},
    files: input.varFiles ?? [],
    flags: input.variables ?? [],
    strict: input.strict ?? true,
  };
}

function onlyJob(blocks: readonly Block[], root: Body, diagnostics: Diagnostics): Block | undefined {
  const [first, second] = blocks;
  if (!first) {
    diagnostics.error('Missing job block', 'A job file needs a block job "name" { … }.', root.endRange);
  }
  if (first && second) {
    diagnostics.error(
      'Duplicate job block',
      `A job file describes one job only. Another job was defined at ${first.headRange}.`,
      second.headRange,
    );
  }
  return first;
}
