// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { AppError, shellQuote, UsageError } from '#base';
import {
  checkNoErrors,
  composeJobOf,
  composeNames,
  convertCompose,
  findingsOf,
  hostSettingNotes,
  readLocalDockerSettings,
  shownFindings,
} from '#compose';
import { formatHcl } from '#jobspec';
import { type CommandContext, defineCommand } from '../../command.ts';
import type { Flags } from '../../flags.ts';
import { composeConversionFlags, readComposeProject } from '../compose/project.ts';

/** The `serai import compose` command. */
export const command = defineCommand({
  usage: 'import compose [options] <file> [<override file>...]',
  help: `
Converts a Compose file to a job file: services, ports, volumes, environment, health checks, configs, secrets and limits. Services
still find each other by name. The command lists what behaves differently, what the node must allow, and what to do before running
the job. It rejects a key that would lose its effect, unless "x-serai-ignore" lists it.

Named volumes remain the same Docker volumes. Environment values and secrets go to <job>.secrets.json instead of the job file.

Variables come from the environment and from the .env file next to the Compose file. To run a project without keeping a job file,
use "serai compose up".`,
  flags: {
    out: {
      kind: 'text',
      hint: 'path',
      help: 'File to write, or - for standard output. Default: <job>.nomad.hcl.',
    },
    name: {
      kind: 'text',
      hint: 'job',
      help: 'Name of the job. Default: the name in the file, or else its directory.',
    },
    'env-file': {
      kind: 'list',
      hint: 'path',
      help: 'File to read instead of .env. Later files override earlier ones. Default: COMPOSE_ENV_FILES.',
    },
    ...composeConversionFlags,
    force: { kind: 'bool', help: 'Overwrite existing files.' },
  },
  usesApi: false,
  run: async (context, flags, args) => {
    if (args.length === 0) throw new UsageError('this command takes at least one argument: the Compose file');
    const source = await readComposeProject(context, flags, args);
    // COMPOSE_PROJECT_NAME names the volumes, but not the job.
    const variables = { ...source.variables, COMPOSE_PROJECT_NAME: undefined };
    const { job } = composeNames({ ...source, variables, name: flags.text('name') });
    const secretsFile = join(dirname(flags.text('out')), `${job}.secrets.json`);
    const stack = convertCompose({
      ...source,
      name: job,
      secretsFile,
      profiles: flags.list('profile'),
      portHost: flags.text('hostname'),
      ingress: flags.bool('ingress'),
      allowEgress: flags.bool('open-internal-networks'),
      node: { hostname: flags.text('hostname') || hostname() },
    });
    checkNoErrors(stack.findings);
    const { hcl, requirements, job: parsed } = composeJobOf(stack, context.cwd);
    const secretsPath = resolve(context.cwd, secretsFile);
    if (stack.secrets !== undefined && !flags.bool('force'))
      await refuseOtherSecrets(secretsPath, stack.secrets);
    const out = await written(context, flags, { job, hcl: formatHcl(hcl) });
    if (stack.secrets !== undefined) {
      // An existing file would keep its mode.
      await rm(secretsPath, { force: true });
      await writeFile(secretsPath, stack.secrets, { flag: 'wx', mode: 0o600 });
    }
    const say = (line: string): void =>
      out === undefined ? context.ui.error(line) : context.ui.output(line);
    const notes = hostSettingNotes(
      parsed.TaskGroups ?? [],
      await readLocalDockerSettings(context.env),
      stack.environments,
    );
    for (const { text } of shownFindings([...stack.findings, ...findingsOf('difference', notes)], {
      verbose: true,
    }))
      say(`note  ${text}`);
    if (stack.secrets !== undefined)
      say(`note  ${secretsFile} holds secret values: delete it after "serai var put"`);
    if (stack.usesLocalData)
      say(
        'note  run "docker compose down" first, without -v: a reboot can start stopped containers on the same data',
      );
    if (requirements !== '') say(`\n${requirements}`);
    if (stack.before.length > 0)
      say(`\nBefore it runs:\n${stack.before.map((line) => `  ${line}`).join('\n')}`);
    if (out !== undefined) say(`\nWrote ${out}. Run it with: serai job run ${shellQuote(out)}`);
    return 0;
  },
});

async function refuseOtherSecrets(path: string, text: string): Promise<void> {
  if (existsSync(path) && (await readFile(path, 'utf8')) !== text)
    throw new AppError('conflict', `${path} already exists with other content: overwrite it with -force`);
}

/** Writes the job file and returns its name, or undefined if it went to standard output. */
async function written(
  context: CommandContext,
  flags: Flags<'out' | 'force'>,
  { job, hcl }: { readonly job: string; readonly hcl: string },
): Promise<string | undefined> {
  const out = flags.text('out') || `${job}.nomad.hcl`;
  if (out === '-') {
    await context.ui.write(hcl);
    return undefined;
  }
  try {
    await writeFile(resolve(context.cwd, out), hcl, { flag: flags.bool('force') ? 'w' : 'wx' });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    throw new AppError(
      'conflict',
      `${out} already exists: choose another file with -out, or overwrite it with -force`,
    );
  }
  return out;
}
