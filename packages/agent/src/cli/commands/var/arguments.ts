// SPDX-License-Identifier: MPL-2.0
// Parses the arguments of `var put` and `var lock`: a path, a specification file, and key=value items.

import { make, Variable } from '@serai/api';
import { systemRandom, UsageError } from '#base';
import { looksLikeJson } from '#hcl';
import { parseVariable } from '#jobspec';
import type { CommandContext } from '../../command.ts';
import { readDocument } from '../../common-flags.ts';

type Reading = Pick<CommandContext, 'cwd' | 'readInput' | 'ui'>;

const isFile = (arg: string | undefined): arg is string => arg === '-' || arg?.startsWith('@') === true;

/** Builds a variable from command-line arguments. The path and items given there override those in the file. */
export async function variableFromArgs(
  context: Reading,
  args: readonly string[],
  format: string,
): Promise<Variable> {
  const [first, second] = args;
  if (first === undefined) throw new UsageError('specify a path, or a file as @file');
  const ownPath = isFile(first) ? '' : first;
  const file = isFile(first) ? first : isFile(second) ? second : undefined;
  const pairs = args.slice((ownPath === '' ? 0 : 1) + (file === undefined ? 0 : 1));
  if (pairs.filter((pair) => /^[^=]+=@?-$/.test(pair)).length + Number(file === '-' || file === '@-') > 1)
    throw new UsageError('only one argument can be read from standard input');
  const variable = file === undefined ? make(Variable, {}) : await fromFile(context, file, format);
  const Path = ownPath || variable.Path;
  if (Path === '') throw new UsageError('the file contains no path: specify one before the file');
  const items = Object.fromEntries(await Promise.all(pairs.map((pair) => itemOf(context, pair))));
  return { ...variable, Path, Items: { ...variable.Items, ...items } };
}

async function fromFile(context: Reading, file: string, format: string): Promise<Variable> {
  const path = file === '-' ? '-' : file.slice(1);
  const source = await readDocument(context, path, 'variable file');
  const json = format === '' ? looksLikeJson(source) : format === 'json';
  const warn = (text: string): void => context.ui.warn(text);
  return parseVariable({ source, filename: path === '-' ? 'stdin' : path, json, warn }, systemRandom);
}

/** Parses an item: `key=value`, `key=@file`, or `key=-` for standard input. `\@text` and `\-` are literal values. */
async function itemOf(context: Reading, pair: string): Promise<readonly [string, string]> {
  const at = pair.indexOf('=');
  if (at < 1) throw new UsageError(`${JSON.stringify(pair)} is not a valid item: use key=value`);
  const key = pair.slice(0, at);
  const value = pair.slice(at + 1);
  if (value.startsWith('@')) return [key, await readDocument(context, value.slice(1), 'value')];
  if (value !== '-') return [key, value.startsWith('\\@') || value === '\\-' ? value.slice(1) : value];
  const input = await readDocument(context, '-', 'value');
  if (input !== '') return [key, input];
  // Usually the command that should have supplied the value has failed.
  throw new UsageError(
    `standard input has no value for ${JSON.stringify(key)}; for a literal "-", write '\\-'`,
  );
}
