// SPDX-License-Identifier: MPL-2.0
// The variable values that are stored with a job's source, so that parsing it again gives the same job.

import { stripBom } from '#base';
import {
  type Attribute,
  Body,
  Diagnostics,
  looksLikeJson,
  parseHcl,
  readVariables,
  Scope,
  schemaOf,
  variablePrefix,
} from '#hcl';
import type { ParseJobInput } from './parse.ts';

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
  const assignments = files.flatMap(assignmentsOf);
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

function bodyOf(text: string, dialect: 'hcl1' | 'hcl2'): Body {
  const diagnostics = new Diagnostics();
  return new Body(parseHcl({ name: '', text }, { diagnostics, dialect }).body, Scope.root({ diagnostics }));
}

const declarations = schemaOf([], { variable: ['name'], variables: [] });

/** Returns the declared variables that are not marked `sensitive`. */
function storableNames({ source, env = {}, hcl1 }: SubmittedInput): string[] {
  if (!Object.keys(env).some((key) => key.startsWith(variablePrefix))) return [];
  const { blocks } = bodyOf(source, hcl1 ? 'hcl1' : 'hcl2').content(declarations);
  return [...readVariables(blocks).values()].filter(({ sensitive }) => !sensitive).map(({ name }) => name);
}

/** Returns the names that a variable file sets, each with its assignment in native syntax. */
function assignmentsOf(file: string): [string, string][] {
  const isJson = looksLikeJson(file);
  const textOf = ({ name, range, valueRange }: Attribute): string =>
    isJson ? `${name} = ${nativeExpression(valueRange.text)}` : range.text;
  const attributes = bodyOf(file, isJson ? 'hcl1' : 'hcl2').justAttributes();
  return [...attributes.values()].map((attribute) => [attribute.name, textOf(attribute)]);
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
