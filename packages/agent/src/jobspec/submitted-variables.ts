// SPDX-License-Identifier: MPL-2.0
// The variable values that are stored with a job's source, so that parsing it again gives the same job.

import type { JobSubmission } from '@serai/api';
import { stripBom } from '#base';
import {
  type Attribute,
  Body,
  Diagnostics,
  defaultLimits,
  inlineLimits,
  looksLikeJson,
  parseHcl,
  readVariables,
  Scope,
  schemaOf,
  variablePrefix,
} from '#hcl';
import type { ParseJobInput } from './parse.ts';
import { sensitiveNames } from './sensitive-variables.ts';

/** A job file and its variable files as strings. */
interface SubmittedInput extends Pick<ParseJobInput, 'variables' | 'env' | 'hcl1'> {
  readonly source: string;
  readonly varFiles?: readonly { readonly text: string }[];
}

/**
 * Returns the variable fields of the submission of a job file that parsed without errors. As in Nomad, `NOMAD_VAR_`
 * values are stored as flags. Only those that took effect are, since the environment also holds those of other jobs.
 */
export function submittedVariables(input: SubmittedInput): {
  readonly VariableFlags: Record<string, string>;
  readonly Variables: string;
} {
  const files = (input.varFiles ?? []).map(({ text }) => stripBom(text));
  const assignments = files.flatMap((file) => assignmentsOf(file));
  const inFiles = new Map(assignments);
  const fromEnvironment = storableNames(input).flatMap((name): [string, string][] => {
    const value = input.env?.[variablePrefix + name];
    return value === undefined || inFiles.has(name) ? [] : [[name, value]];
  });
  const fromFlags = (input.variables ?? []).map((flag): [string, string] => {
    const at = flag.indexOf('=');
    return [flag.slice(0, at), flag.slice(at + 1)];
  });
  // A submission holds one variable file, which can't mix JSON with other text or set a name twice.
  const canJoin = files.length < 2 || (inFiles.size === assignments.length && !files.some(looksLikeJson));
  return {
    VariableFlags: Object.fromEntries([...fromEnvironment, ...fromFlags].filter(([name]) => name !== '')),
    Variables: canJoin ? files.join('\n') : [...inFiles.values()].map((line) => `${line}\n`).join(''),
  };
}

/**
 * Returns a stored submission without the values of its sensitive variables. If a file is too large to examine, it keeps
 * no value. Its format then ends in `-redacted`, which also keeps Terraform from comparing the values with its own.
 */
export function withoutSensitiveValues(submission: JobSubmission): JobSubmission {
  const { Source, Format, Variables, VariableFlags } = submission;
  const flags = Object.entries(VariableFlags ?? {});
  if ((flags.length === 0 && Variables === '') || !Source.includes('sensitive')) return submission;
  const redacted = { ...submission, Format: `${Format}-redacted`, VariableFlags: null, Variables: '' };

  const body = bodyOf(stripBom(Source), Format === 'hcl1' ? 'hcl1' : 'hcl2', inlineLimits);
  if (body.scope.diagnostics.hasErrors()) return redacted;
  const names = new Set(sensitiveNames(body.content(declarations).blocks));
  if (names.size === 0) return submission;

  const isPublic = ([name]: [string, string]): boolean => !names.has(name);
  const lines = assignmentsOf(stripBom(Variables), inlineLimits).filter(isPublic);
  return {
    ...redacted,
    VariableFlags: Object.fromEntries(flags.filter(isPublic)),
    Variables: lines.map(([, line]) => `${line}\n`).join(''),
  };
}

function bodyOf(text: string, dialect: 'hcl1' | 'hcl2', limits = defaultLimits): Body {
  const diagnostics = new Diagnostics();
  const { body } = parseHcl({ name: '', text }, { diagnostics, dialect, limits });
  return new Body(body, Scope.root({ diagnostics, limits }));
}

const declarations = schemaOf([], { variable: ['name'], variables: [] });

/** Returns the declared variables that are not marked `sensitive`. */
function storableNames({ source, env = {}, hcl1 }: SubmittedInput): string[] {
  if (!Object.keys(env).some((key) => key.startsWith(variablePrefix))) return [];
  const { blocks } = bodyOf(source, hcl1 ? 'hcl1' : 'hcl2').content(declarations);
  return [...readVariables(blocks).values()].filter(({ sensitive }) => !sensitive).map(({ name }) => name);
}

/** Returns the names that a variable file sets, each with its assignment in native syntax. An invalid file sets none. */
function assignmentsOf(file: string, limits = defaultLimits): [string, string][] {
  const isJson = looksLikeJson(file);
  const textOf = ({ name, range, valueRange }: Attribute): string =>
    isJson ? `${name} = ${nativeExpression(valueRange.text)}` : range.text;
  const body = bodyOf(file, isJson ? 'hcl1' : 'hcl2', limits);
  if (body.scope.diagnostics.hasErrors()) return [];
  return [...body.justAttributes().values()].map((attribute) => [attribute.name, textOf(attribute)]);
}

/** Rewrites a JSON value as a native expression on one line. Numbers keep their digits, and strings stay literal. */
function nativeExpression(json: string): string {
  return json.replace(/"(?:[^"\\]|\\.)*"?|\s+/g, (token) =>
    token.startsWith('"') ? nativeString(JSON.parse(token) as string) : ' ',
  );
}

/** JSON escapes that HCL lacks. */
const escapes: Readonly<Record<string, string>> = { '\\b': '\\u0008', '\\f': '\\u000c' };

function nativeString(text: string): string {
  return JSON.stringify(text)
    .replace(/\\./g, (sequence) => escapes[sequence] ?? sequence)
    .replace(/([$%])\{/g, '$1$1{');
}
