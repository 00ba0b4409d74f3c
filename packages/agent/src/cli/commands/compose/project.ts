// SPDX-License-Identifier: MPL-2.0
// Flags and loading of a Compose project, shared by `serai compose` and `import compose`.

import { statSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, dirname, isAbsolute, relative, resolve, sep } from 'node:path';
import type { Job } from '@serai/api';
import { AppError, UsageError } from '#base';
import {
  type ComposeProject,
  type ComposeSession,
  composeEnvFiles,
  composeNames,
  defaultEnvPaths,
  expandEnv,
  findComposeFiles,
  findComposeJob,
  maxComposeBytes,
  projectFiles,
  readEnvText,
  readProjectEnv,
  requireComposeJob,
} from '#compose';
import { tasksOf } from '#model';
import type { ApiFlag } from '../../api-flags.ts';
import type { CommandContext } from '../../command.ts';
import { suggested } from '../../compose-line.ts';
import { type Api, connect } from '../../connection/api.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { followOperation } from '../../operations/follow.ts';

/** The flags that select a Compose project. */
export const composeProjectFlags = {
  file: {
    kind: 'list',
    alias: 'f',
    hint: 'path',
    help: 'Compose file. Repeat it to merge files. Default: compose.yaml or docker-compose.yml, here or in a parent directory, and its override file.',
  },
  'project-name': {
    kind: 'text',
    alias: 'p',
    hint: 'name',
    help: 'Name of the project and its job. Default: the name in the file, or else its directory.',
  },
  'env-file': {
    kind: 'list',
    hint: 'path',
    help: 'File to read instead of .env. Later files override earlier ones. Default: COMPOSE_ENV_FILES.',
  },
} as const satisfies FlagSpecs;

/** The flag that selects the profiles of a Compose project. */
export const composeProfileFlag = {
  profile: { kind: 'list', hint: 'name', help: 'Include the services of this profile; * for all.' },
} satisfies FlagSpecs;

/** A flag of Docker Compose that changes nothing here, such as one for its progress display. */
export const ignoredSwitch = { kind: 'bool', hidden: true, help: 'Accepted for Docker Compose.' } as const;
const ignoredText = { ...ignoredSwitch, kind: 'text' } as const;

/** The flags of every `serai compose` command. */
export const composeGlobalFlags = {
  ...composeProjectFlags,
  'project-directory': {
    kind: 'text',
    hint: 'path',
    help: 'Directory of .env and of relative paths. Default: that of the first Compose file.',
  },
  profile: { ...composeProfileFlag.profile, hidden: true },
  ansi: ignoredText,
  progress: ignoredText,
  parallel: ignoredText,
  compatibility: ignoredSwitch,
} as const satisfies FlagSpecs;

/** The `-pull` flag, which also takes the policies of Docker Compose. */
export const pullFlag = {
  kind: 'bool',
  words: new Map([
    ['always', true],
    ['missing', false],
    ['never', false],
    ['policy', false],
  ]),
} as const;

/** The flag that limits how long a command waits for healthy services. */
export const waitTimeoutFlag = {
  'wait-timeout': {
    kind: 'int',
    default: 0,
    help: 'Seconds after which to stop waiting and exit with 1. The change continues.',
  },
} as const;

/** The stop timeout of Docker Compose's commands. The servers take it from the files instead. */
export const timeoutFlags = { timeout: { ...ignoredText, kind: 'int', default: 0, alias: 't' } } as const;

/** @throws UsageError if Docker Compose's `-timeout` asks for more time than a service of the project gets */
export async function checkStopTimeout(
  session: ComposeSession,
  flags: Flags<keyof typeof timeoutFlags>,
  { id, services = [] }: { readonly id: string; readonly services?: readonly string[] },
): Promise<void> {
  if (!flags.has('timeout')) return;
  const seconds = flags.int('timeout');
  // A negative timeout asks for unlimited time. KillTimeout is in nanoseconds.
  const hurried = tasksOf(await findComposeJob(session, id))
    .filter(({ Name }) => services.length === 0 || services.includes(Name))
    .filter(({ KillTimeout }) => seconds < 0 || KillTimeout < seconds * 1e9);
  if (hurried.length > 0)
    throw new UsageError(
      `-timeout can't extend the "stop_grace_period" of ${hurried.map(({ Name }) => Name).join(', ')}: release a longer one first, or remove the flag`,
    );
}

/** The flag that accepts the removal of services. */
export const removeOrphansFlag = {
  'remove-orphans': {
    kind: 'bool',
    help: 'Remove the services that the files no longer have. "down" always stops them.',
  },
} satisfies FlagSpecs;

/** The flags that decide how a Compose project is converted to a job. */
export const composeConversionFlags = {
  ...composeProfileFlag,
  hostname: {
    kind: 'text',
    hint: 'name',
    help: "Node that has the project's Docker volumes and paths, and publishes its ports. Default for Docker volumes and paths: as before, or this machine.",
  },
  ingress: { kind: 'bool', default: true, help: 'Convert Traefik labels to ingress tags.' },
  'open-internal-networks': {
    kind: 'bool',
    help: 'Give the services of internal networks outbound access.',
  },
} satisfies FlagSpecs;

/** Returns the values of `-env` as `key=value`. As in Docker Compose, a key alone takes this process's value, if any. */
export const composeEnvPairs = (given: readonly string[], env: CommandContext['env']): string[] =>
  given.flatMap((each) =>
    each.includes('=') ? each : env[each] === undefined ? [] : `${each}=${env[each]}`,
  );

/** Returns the working directory as the shell names it. Compose does not resolve its symbolic links. */
async function logicalCwd({ cwd, env }: Pick<CommandContext, 'cwd' | 'env'>): Promise<string> {
  const pwd = env['PWD'] ?? '';
  if (!isAbsolute(pwd)) return cwd;
  const target = await realpath(resolve(pwd)).catch(() => undefined);
  return target === cwd ? resolve(pwd) : cwd;
}

const projectDirectory = (cwd: string, flags: Flags<never>): string | undefined =>
  flags.declares('project-directory') && flags.has('project-directory')
    ? resolve(cwd, flags.text('project-directory'))
    : undefined;

/** Returns a path relative to the project, so that it is the same in every checkout. One outside becomes `../<name>`. */
function pathInProject(directory: string, path: string): string {
  const inside = relative(directory, path);
  return inside.split(sep)[0] === '..' || isAbsolute(inside)
    ? `../${basename(path)}`
    : inside.replaceAll(sep, '/');
}

/** Reads the Compose project in the `given` files, or without any the one in the working directory. */
export async function readComposeProject(
  context: Pick<CommandContext, 'cwd' | 'env' | 'readInput'>,
  flags: Flags<'env-file'>,
  given: readonly string[],
): Promise<ComposeProject> {
  const cwd = await logicalCwd(context);
  const envFiles = composeEnvFiles(cwd, flags.list('env-file'), context.env);
  const name = flags.declares('project-name') ? flags.text('project-name') : '';
  const env = name ? { ...context.env, COMPOSE_PROJECT_NAME: name } : context.env;
  const base = projectDirectory(cwd, flags);
  // Without -f, Compose reads the .env of the working directory first, and it overrides that of the project.
  const outerText = given.length > 0 ? '' : readEnvText(base ?? cwd, envFiles, env);
  const outer = expandEnv({ shell: env, texts: [outerText] }).variables;
  const found = given.length > 0 ? [] : findComposeFiles(base ?? cwd, outer);
  const names = [...given, ...found.map((name) => (base ? resolve(base, name) : name))];
  if (names.length === 0)
    throw new AppError(
      'not-found',
      `there is no compose.yaml in ${base ?? cwd} or above it: name the file with -file`,
    );

  const texts = [];
  for (const name of names)
    try {
      const text = await context.readInput(name === '-' ? name : resolve(cwd, name), maxComposeBytes);
      texts.push({ text, filename: name === '-' ? 'stdin' : name });
    } catch (cause) {
      throw new AppError('invalid', `cannot read ${name}: ${AppError.from(cause).message}`, { cause });
    }

  const [first = { text: '' }, ...overrides] = texts;
  const directory = base ?? dirname(resolve(cwd, names[0] ?? '-'));
  const envSources = { shell: env, texts: [outerText, readEnvText(directory, envFiles, outer)] };
  const { variables } = expandEnv(envSources);
  const files = projectFiles(directory, variables);
  const envPaths = envFiles ?? defaultEnvPaths(directory, outer);
  const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  const paths = {
    Compose: names.map((each) => (each === '-' ? each : pathInProject(directory, resolve(cwd, each)))),
    Env: (envFiles ?? envPaths.filter(isFile)).map((path) => pathInProject(directory, path)),
  };
  return {
    ...first,
    overrides,
    variables,
    envSources,
    envPaths,
    paths,
    files,
    directoryName: basename(directory),
  };
}

/** Reads the Compose project that `-file` selects, with the profiles of `-profile`. */
export async function readWithProfiles(
  context: CommandContext,
  flags: Flags<'env-file' | 'file' | 'profile'>,
): Promise<ComposeProject> {
  const source = await readComposeProject(context, flags, flags.list('file'));
  return { ...source, profiles: flags.list('profile') };
}

/** Whether the flags, the environment or the working directory select a Compose file. */
export async function hasComposeFile(
  context: CommandContext,
  flags: Flags<'env-file' | 'file'>,
): Promise<boolean> {
  const cwd = await logicalCwd(context);
  const env = readProjectEnv(cwd, composeEnvFiles(cwd, flags.list('env-file'), context.env), context.env);
  return (
    flags.list('file').length > 0 || findComposeFiles(projectDirectory(cwd, flags) ?? cwd, env).length > 0
  );
}

/** Returns the names of the selected Compose project and its job. With `-project-name`, no file is needed. */
export async function selectedComposeNames(
  context: CommandContext,
  flags: Flags<'project-name' | 'file' | 'env-file'>,
): Promise<{ readonly project: string; readonly job: string }> {
  const name = flags.text('project-name');
  if (name) return composeNames({ text: '', variables: { COMPOSE_PROJECT_NAME: name } });
  return composeNames(await readComposeProject(context, flags, flags.list('file')));
}

/** Returns the session in which the `compose` module works, and which prints what it reports. */
export function composeSession(api: Api, context: CommandContext): ComposeSession {
  const { ui, cwd, env, clock, signal } = context;
  return {
    client: api.client,
    namespace: api.namespace,
    address: api.address(),
    cwd,
    env,
    clock,
    signal,
    suggested: (words) => suggested(context, words),
    step: (text) => ui.output(`==> ${text}`),
    note: (text) => ui.output(`note  ${text}`),
    warn: (text) => ui.warn(text),
    follow: (operation, until) => followOperation({ ...context, signal: until }, api, { operation }),
  };
}

/** Connects, and returns the job of the selected Compose project. Throws if it does not exist. */
export async function selectedComposeJob(
  context: CommandContext,
  flags: Flags<'project-name' | 'file' | 'env-file' | ApiFlag>,
): Promise<{ readonly api: Api; readonly session: ComposeSession; readonly job: Job }> {
  const { job: id } = await selectedComposeNames(context, flags);
  const api = connect(context, flags);
  const session = composeSession(api, context);
  return { api, session, job: await requireComposeJob(session, id) };
}

/** Returns a context that prints everything to stderr, for the steps before a command's own output. */
export function withOutputOnStderr(context: CommandContext): CommandContext {
  const { ui } = context;
  const error = ui.error.bind(ui);
  const writeError = ui.writeError.bind(ui);
  const output = (text: string): void => void writeError(`${text}\n`).catch(() => {});
  const warn = ui.warn.bind(ui);
  const { color, width, height } = ui;
  const streams = { output, error, warn, write: writeError, writeError };
  return { ...context, ui: { ...streams, color, width, height, interactive: false } };
}
