// SPDX-License-Identifier: MPL-2.0

import { type Project, routes } from '@serai/api';
import { UsageError } from '#base';
import { parseEnvFile } from '#compose';
import { maxProjectEnvironmentBytes } from '#model';
import { type CommandContext, defineCommand } from '../../command.ts';
import { formatList } from '../../output/ui.ts';
import { awaitProject } from './follow.ts';
import { composeGlobalFlags, selectedComposeJob } from './project.ts';

type Selected = Awaited<ReturnType<typeof selectedComposeJob>>;

const readProject = ({ api, job }: Selected): Promise<Project> =>
  api.client.value(routes.project.get, { params: { id: job.ID } });

/** The `serai compose env list` command. */
export const list = defineCommand({
  usage: 'compose env list [options]',
  help: `
Lists the names in a project's environment with the services that use them, and no values. A name is "fixed" if only
"compose up" can change it in all of its places, as in an image's tag.`,
  flags: { ...composeGlobalFlags, json: { kind: 'bool', help: 'Print JSON.' } },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const { EnvNames } = await readProject(await selectedComposeJob(context, flags));
    const names = (EnvNames ?? []).map(({ Places: _, ...name }) => name);

    const rows = names.map(({ Name, Services, State, IsEdited }) => [
      Name,
      Services?.join(', ') ?? '',
      State,
      String(IsEdited),
    ]);
    context.ui.output(
      flags.bool('json')
        ? JSON.stringify(names)
        : formatList([['Name', 'Services', 'Status', 'Edited'], ...rows]),
    );
    return 0;
  },
});

/** The `serai compose env set` command. */
export const set = defineCommand({
  usage: 'compose env set [options] <name>[=<value>]... | -',
  help: `
Changes values by their names in .env, in all services that use them, and waits for the rollout. If a service fails,
the change is undone. Releases and rollbacks keep the new value until the one in your files changes.

A single name without a value reads it from standard input. One line loses its line break, and several lines are
kept as they are. So are the bytes of a binary secret, which is in base64 as an argument.

"-" reads several NAME=value lines from standard input, with the syntax of .env. Put a value that contains "$" or " #"
in single quotes.`,
  flags: composeGlobalFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const selected = await selectedComposeJob(context, flags);
    const Items = await valuesOf(context, selected, args);
    return await applyEnvChange(context, selected, { Items, Unset: [] });
  },
});

/** The `serai compose env unset` command. */
export const unset = defineCommand({
  usage: 'compose env unset [options] <name>...',
  help: `
Discards values that were set in the cluster, so that services get those of the last "compose up" again, and waits
for the rollout. A value that no service reads is deleted. Only the Compose file removes a variable from a service.`,
  flags: composeGlobalFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length === 0 || args.some((arg) => arg.includes('=')))
      throw new UsageError('this command takes names');
    return await applyEnvChange(context, await selectedComposeJob(context, flags), {
      Items: {},
      Unset: args,
    });
  },
});

/**
 * Returns the values for `env set` from its arguments or standard input. Errors quote no argument, since it may be a
 * secret.
 */
async function valuesOf(
  context: CommandContext,
  selected: Selected,
  args: readonly string[],
): Promise<Record<string, string>> {
  const [name] = args;
  if (name && args.every((arg) => arg.indexOf('=') > 0))
    return Object.fromEntries(args.map((arg) => arg.split(/=(.*)/s, 2)));
  if (!name || args.length > 1 || name.includes('=') || !context.stdinIsPiped)
    throw new UsageError(
      'this command takes NAME=value, one NAME with its value on standard input, or "-" with NAME=value lines there',
    );
  if (name === '-') return parseEnvLines(await context.readInput('-', maxProjectEnvironmentBytes));

  const { EnvNames } = await readProject(selected);
  const value = EnvNames?.some(({ Name, IsBinary }) => Name === name && IsBinary)
    ? Buffer.from(await context.readBytes('-', maxProjectEnvironmentBytes)).toString('base64')
    : (await context.readInput('-', maxProjectEnvironmentBytes)).replace(/^(.*)\r?\n$/, '$1');
  // A failed command in a pipeline must not erase a secret.
  if (value === '') throw new UsageError('standard input is empty: for an empty value, pass NAME=');
  return { [name]: value };
}

function parseEnvLines(text: string): Record<string, string> {
  const incomplete: string[] = [];
  let hasBareName = false;
  let values: Record<string, string> = {};
  const onIncomplete = (name: string) => incomplete.push(name);
  const onBareName = (): void => {
    hasBareName = true;
  };
  try {
    values = parseEnvFile(text, 'standard input', {}, { onIncomplete, onBareName });
  } catch {
    // The parser's errors quote the input.
  }

  if (hasBareName || Object.keys(values).length === 0)
    throw new UsageError('standard input must have NAME=value lines, as in .env');
  if (incomplete.length > 0)
    throw new UsageError(
      `the value of ${incomplete[0]} refers to an unset variable: put it in single quotes`,
    );
  return values;
}

async function applyEnvChange(
  context: CommandContext,
  selected: Selected,
  body: { readonly Items: Record<string, string>; readonly Unset: readonly string[] },
): Promise<number> {
  const { api, session } = selected;
  const { ID: id } = await readProject(selected);
  const { Operation: operation } = await api.client.value(routes.project.env, { params: { id }, body });

  const code = operation
    ? await awaitProject(context, api, { id, operation, verb: 'change the environment of' })
    : 0;
  if (code !== 0) return code;

  const { EnvNames } = await readProject(selected);
  for (const name of [...Object.keys(body.Items), ...body.Unset]) {
    const row = EnvNames?.find(({ Name }) => Name === name);
    const what = body.Unset.includes(name) ? `Returned ${name} to the value of the files` : `Set ${name}`;
    const when = row?.State === 'pending' ? ': it applies with the next start or rollout' : '';
    session.step(row ? `${what} for ${row.Services?.join(', ') || 'no service'}${when}` : `Deleted ${name}`);
  }
  return 0;
}
