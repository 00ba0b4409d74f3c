// SPDX-License-Identifier: MPL-2.0

import { ApiError, decode, routes, unlessStatus, type Variable, VariableResponse } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { type Api, connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { confirmUnnamedLoss } from '../../guard.ts';
import { formatUnixNano } from '../../output/format.ts';
import { variableFromArgs } from './arguments.ts';
import { printVariable, variableWriteFlags, variableWriteFormat } from './output.ts';
import { projectEditNotes } from './project-notes.ts';

const http = { conflict: 409 } as const;

/** The `serai var put` command. */
export const command = defineCommand({
  usage: 'var put [options] [path] [@file | -] [key=value …]',
  help: `
Creates or replaces a variable with all of its items. Items come from an HCL or JSON file ("-" for standard input),
from key=value arguments, or from both, in which case the arguments take precedence. A value of "@file" is read from
that file, and a value of "-" from standard input, including any final newline. To use such a value literally, put a
backslash before it. If that would delete other items of the variable, you are asked first, and a script needs -force,
or -yes beside -check-index.

A file written by "var get -out json" contains the modify index, so it is stored only if the variable has not changed
since. -force skips this check. If -namespace differs from the file's, it stores a copy there, unless one exists.`,
  flags: {
    'check-index': {
      kind: 'text',
      hint: 'index',
      help: 'Store only if the variable has this modify index. 0 requires that it does not exist.',
    },
    force: { kind: 'bool', help: 'Store the variable regardless of its modify index and its other items.' },
    yes: { kind: 'bool', help: "Accept that the variable's other items are deleted." },
    in: { kind: 'text', hint: 'hcl|json', help: 'Format of the file. Default: detected from its content.' },
    verbose: { kind: 'bool', help: 'Print progress messages.' },
    ...variableWriteFlags,
  },
  usesApi: true,
  rejectsLateFlags: true,
  flagsAnywhere: false,
  run: async (context, flags, args) => {
    const format = flags.text('in');
    if (!['', 'hcl', 'json'].includes(format)) throw new UsageError('-in takes hcl or json');
    const out = variableWriteFormat(context, flags);
    const given = await variableFromArgs(context, args, format);
    const input = { ...given, Namespace: flags.text('namespace') || given.Namespace };
    const isCopy = given.Namespace !== '' && input.Namespace !== given.Namespace;
    const checked = variableCasIndex(flags, given.ModifyIndex);
    // The file's index belongs to the source variable.
    const known = isCopy && checked !== undefined && !flags.has('check-index') ? 0 : checked;
    const api = connect(context, flags);
    const { client } = api;
    const options = input.Namespace === '' ? {} : { options: { namespace: input.Namespace } };
    const params = { path: input.Path };
    if (flags.bool('verbose')) context.ui.error(`Writing to path ${JSON.stringify(input.Path)}`);
    const isGuarded =
      known === undefined &&
      !flags.bool('force') &&
      !flags.bool('yes') &&
      Object.keys(input.Items ?? {}).length > 0;
    const replaceable = isGuarded ? await replaceableIndex(context, api, input) : known;
    // An index says when to write, and only a file from "var get" also what to delete.
    if (known && given.ModifyIndex === 0 && !flags.bool('yes'))
      await replaceableIndex(context, api, input, known);
    const cas = replaceable === 'unreadable' ? 0 : replaceable;
    const query = cas === undefined ? {} : { cas };
    try {
      const variable = await client.value(routes.variables.put, { params, query, body: input, ...options });
      await printVariable(context, flags, { out, variable });
      for (const note of await projectEditNotes(client, input)) context.ui.warn(note);
      return 0;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== http.conflict) {
        return await attempting('Error creating variable', Promise.reject(error));
      }
      if (isGuarded && !decode(VariableResponse, JSON.parse(error.text)).Lock)
        throw new Error(
          replaceable === 'unreadable'
            ? `Variable ${JSON.stringify(input.Path)} exists, and this token may not read it. To replace all of its items, pass -force.`
            : `Variable ${JSON.stringify(input.Path)} has just changed: run the command again.`,
        );
      printCasConflict(context, error, cas, ', or use -force to overwrite it');
      return 1;
    }
  },
});

/**
 * Asks to confirm the items that a write would delete, and returns the index for its check-and-set: 0 for a new
 * variable, or 'unreadable' if the token may not read it, and so can only create it.
 */
async function replaceableIndex(
  context: CommandContext,
  { client }: Api,
  { Path: path, Namespace: namespace, Items }: Pick<Variable, 'Path' | 'Namespace' | 'Items'>,
  checkIndex?: number,
): Promise<number | 'unreadable'> {
  const place = { params: { path }, ...(namespace !== '' && { options: { namespace } }) };
  const reading = unlessStatus([404], client.value(routes.variables.get, place)).then((found) => ({ found }));
  const read = await attempting('Error creating variable', unlessStatus([403], reading));
  if (!read) return 'unreadable';
  const stored = read.found;
  // The servers will reject the outdated index, so there is nothing to confirm.
  if (checkIndex !== undefined && checkIndex !== stored?.ModifyIndex) return checkIndex;

  const names = Object.keys(stored?.Items ?? {})
    .filter((key) => !Object.hasOwn(Items ?? {}, key))
    .map((key) => JSON.stringify(key))
    .join(', ');
  const isAccepted = false;
  const loss = `Replacing ${JSON.stringify(path)} deletes its other items: ${names}. "serai var patch" keeps them.`;
  const acceptingFlag = checkIndex === undefined ? '-force' : '-yes';
  await confirmUnnamedLoss(context, names ? [loss] : [], isAccepted, acceptingFlag);
  return stored?.ModifyIndex ?? 0;
}

/**
 * Returns the check-and-set index for a CLI write of a Nomad variable: `-check-index`, or else the variable's `known`
 * modify index unless that is 0. `-force` disables the check.
 */
export function variableCasIndex(flags: Flags<'check-index'>, known: number): number | undefined {
  const input = flags.text('check-index');
  if (flags.declares('force') && flags.bool('force')) {
    if (input !== '') throw new UsageError('-force and -check-index are mutually exclusive');
    return undefined;
  }
  if (input === '') return known === 0 ? undefined : known;
  if (!/^\d{1,15}$/.test(input))
    throw new UsageError(`-check-index takes a number, not ${JSON.stringify(input)}`);
  return Number(input);
}

/** Prints why a check-and-set write of a variable failed, without revealing its items. */
export function printCasConflict(
  { ui }: Pick<CommandContext, 'ui'>,
  { text }: ApiError,
  cas: number | undefined,
  alternative = '',
): void {
  const variable = decode(VariableResponse, JSON.parse(text));
  if (variable.Lock) {
    ui.error(`Check-and-Set conflict: the variable is locked, and only the lock holder can change it.`);
    return;
  }
  const since =
    variable.ModifyIndex === 0
      ? 'there is no such variable'
      : `its index is ${variable.ModifyIndex}, last changed ${formatUnixNano(variable.ModifyTime)}`;
  ui.error(
    `Check-and-Set conflict: you asked for index ${cas ?? 0}, but ${since}.\nCheck it with "serai var get" and try again${alternative}.`,
  );
}
