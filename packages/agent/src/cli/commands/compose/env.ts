// SPDX-License-Identifier: MPL-2.0

import { envFileLine, type Project, type ProjectEnvName, routes, unlessStatus } from '@serai/api';
import { AppError, UsageError } from '#base';
import { findComposeJob, parseEnvFile, requireComposeJob } from '#compose';
import { isEnvFileName, maxProjectEnvironmentBytes } from '#model';
import { type CommandContext, defineCommand, incompleteExitCode } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { formatList } from '../../output/ui.ts';
import { awaitProject } from './follow.ts';
import { composeGlobalFlags, composeSession, selectedComposeJob, selectedComposeNames } from './project.ts';

type Selected = Awaited<ReturnType<typeof selectedComposeJob>>;

/** A project whose values are changed. It need not exist if a Git source waits for them. */
type Edited = Omit<Selected, 'job'> & { readonly job: Pick<Selected['job'], 'ID'>; readonly exists: boolean };

/** Connects to the project whose environment is to be changed. It may not exist before its first release from Git. */
async function selectedForEdit(...[context, flags]: Parameters<typeof selectedComposeJob>): Promise<Edited> {
  const { job: ID } = await selectedComposeNames(context, flags);
  const api = connect(context, flags);
  const session = composeSession(api, context);
  return { api, session, job: { ID }, exists: (await findComposeJob(session, ID)) !== undefined };
}

const readProject = ({ api, job }: Selected | Edited): Promise<Project> =>
  api.client.value(routes.project.get, { params: { id: job.ID } });

/** The `serai compose env list` command. */
export const list = defineCommand({
  usage: 'compose env list [options]',
  help: `
Lists the names in a project's environment with the services that use them, and no values. A name is "fixed" if only
"compose up" can change it in all of its places, as in an image's tag. A name such as "file:web.env" is the
cluster's copy of an env_file.`,
  flags: { ...composeGlobalFlags, json: { kind: 'bool', help: 'Print JSON.' } },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const { EnvNames, StoredValues } = await readProject(await selectedComposeJob(context, flags));
    const file = { Services: [], State: 'stored', IsEdited: false, IsBinary: false, IsVariable: false };
    const names = [
      ...(EnvNames ?? []).map(({ Places: _, ...name }) => name),
      ...(StoredValues ?? []).flatMap(({ Name }) => (isEnvFileName(Name) ? { Name, ...file } : [])),
    ];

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

/** Reads a project's values by name. This is a read of its variable, which is audited. */
async function readValues({ api }: Selected, { VariablePath: path }: Project): Promise<Map<string, string>> {
  const reading = api.client.value(routes.variables.get, { params: { path }, query: { by_name: true } });
  return new Map(Object.entries((await unlessStatus([404], reading))?.Items ?? {}));
}

/** The `serai compose env get` command. */
export const get = defineCommand({
  usage: 'compose env get [options] <name>',
  help: `
Prints one value, without a line break unless the output is a terminal. A binary secret is in base64. It needs "read"
on the project's variable.`,
  flags: composeGlobalFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, [name, ...others]) => {
    if (name === undefined || others.length > 0) throw new UsageError('this command takes one name');
    const selected = await selectedComposeJob(context, flags);
    const value = (await readValues(selected, await readProject(selected))).get(name);
    if (value === undefined)
      throw new AppError(
        'not-found',
        `no value has the name ${name}: see "${selected.session.suggested('env list')}"`,
      );
    await context.ui.write(context.ui.interactive ? `${value}\n` : value);
    return 0;
  },
});

/** The `serai compose env export` command. */
export const exportAll = defineCommand({
  usage: 'compose env export [options]',
  help: `
Prints a project's variables with their values, in the syntax of .env. Secret files and the literals of the Compose
file are left out. It needs "read" on the project's variable.`,
  flags: composeGlobalFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const selected = await selectedComposeJob(context, flags);
    const project = await readProject(selected);
    const values = await readValues(selected, project);
    for (const { Name } of project.EnvNames?.filter(({ IsVariable }) => IsVariable) ?? []) {
      const value = values.get(Name);
      if (value === undefined) context.ui.warn(`${Name} is left out: no release has stored a value for it`);
      else await context.ui.write(envFileLine(Name, value));
    }
    return 0;
  },
});

/** The `serai compose env set` command. */
export const set = defineCommand({
  usage: 'compose env set [options] <name>[=<value>]... | -',
  help: `
Adds or changes values by their names in .env, in all services that use them, and waits for the rollout. If a service
fails, the change is undone. From then on, no release or rollback changes the value, until "compose env unset".

Exits with 2 if a name is "fixed": the values are then stored for the next "compose up". A Git source
releases them by itself, and also takes values before its project exists.

A single name without a value reads it from standard input. One line loses its line break, and several lines are
kept as they are. So are the bytes of a binary secret, which is in base64 as an argument.

"-" reads several NAME=value lines from standard input, with the syntax of .env. Put a value that contains "$" or " #"
in single quotes.`,
  flags: composeGlobalFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const selected = await selectedForEdit(context, flags);
    const Items = await valuesOf(context, selected, args);
    return await applyEnvChange(context, selected, { Items, Unset: [] });
  },
});

/** The `serai compose env unset` command. */
export const unset = defineCommand({
  usage: 'compose env unset [options] <name>...',
  help: `
Discards values that were set in the cluster, so that services get those of the last "compose up" again, and waits
for the rollout. Any other value, or the copy of an env_file, is deleted from the cluster, so that the next release
has only what its files say. Only the Compose file removes a variable from a service.`,
  flags: composeGlobalFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length === 0 || args.some((arg) => arg.includes('=')))
      throw new UsageError('this command takes names');
    return await applyEnvChange(context, await selectedForEdit(context, flags), {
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
  selected: Edited,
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

  const { EnvNames } = selected.exists ? await readProject(selected) : {};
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

interface EnvChange {
  readonly Items: Record<string, string>;
  readonly Unset: readonly string[];
}

async function applyEnvChange(context: CommandContext, selected: Edited, body: EnvChange): Promise<number> {
  const { api, session } = selected;
  if (!selected.exists) return await setFirstValues(selected, body);
  const before = await readProject(selected);
  const { ID: id } = before;
  const { Operation: operation, NeedsRelease } = await api.client.value(routes.project.env, {
    params: { id },
    body,
  });

  const code = operation
    ? await awaitProject(context, api, { id, operation, verb: 'change the environment of' })
    : 0;
  if (code !== 0) return code;

  const after = await readProject(selected);
  const up = `"${session.suggested('up')}"`;
  for (const name of Object.keys(body.Items))
    session.step(NeedsRelease ? `Stored ${name}: it applies with the next ${up}` : setText(name, after));
  for (const name of body.Unset) session.step(unsetText(name, before, after, Boolean(operation)));
  return NeedsRelease ? incompleteExitCode : 0;
}

/** Stores environment values for a project that a Git source has yet to release. Returns the exit code. */
async function setFirstValues({ api, session, job }: Edited, body: EnvChange): Promise<number> {
  const stored = await unlessStatus(
    [404],
    api.client.value(routes.project.env, { params: { id: job.ID }, body }),
  );
  if (!stored) {
    // No Git source waits for this project, so it gets the usual error for a missing one.
    await requireComposeJob(session, job.ID);
    throw new Error(`project ${job.ID} has just been created, and nothing was stored: run the command again`);
  }
  for (const name of Object.keys(body.Items)) session.step(`Stored ${name} for the first release from Git`);
  for (const name of body.Unset) session.step(`Deleted ${name}`);
  return 0;
}

const rowOf = ({ EnvNames }: Project, name: string) => EnvNames?.find(({ Name }) => Name === name);

/** Says which services have the new value of a name, and when. */
function reachText(row: ProjectEnvName | undefined): string {
  const services = row?.Services?.length ? ` for ${row.Services.join(', ')}` : '';
  return row?.State === 'pending' ? `${services}: it applies with the next start or rollout` : services;
}

function setText(name: string, project: Project): string {
  const row = rowOf(project, name);
  return row?.State === 'unused'
    ? `Set ${name}, which no service uses yet: the next release takes it if the Compose file names it`
    : `Set ${name}${reachText(row)}`;
}

/** Describes what `env unset` did to a variable: it reverted an edit made in the cluster, or deleted the stored value. */
function unsetText(name: string, before: Project, after: Project, hasRollout: boolean): string {
  const row = rowOf(after, name);
  if (!row) return `Deleted ${name}`;
  const isStored = after.StoredValues?.some(({ Name }) => Name === name);
  const wasReverted = rowOf(before, name)?.IsEdited && (isStored || hasRollout || row.State !== 'live');
  return wasReverted
    ? `Returned ${name} to the value of the last release${reachText(row)}`
    : `Deleted ${name}: services keep its value until the next release`;
}
