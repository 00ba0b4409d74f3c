// SPDX-License-Identifier: MPL-2.0

import { existsSync, readFileSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import type { Job } from '@serai/api';
import { AppError, shellQuote, systemRandom } from '#base';
import { formatHcl, localFiles, parseJob } from '#jobspec';
import { canonicalizeJob, privilegeRequests, safeLogDrivers, validateJob } from '#model';
import type { Command, CommandContext } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import type { Flags } from '../../flags.ts';

/** Maximum size in bytes of a Compose file. Larger files are rejected. */
const maxComposeBytes = 4 * 1024 * 1024;

/** The `serai import compose` command. */
export const command: Command = {
  usage: 'import compose [options] <file>',
  help: `
Converts a Compose file to a job file: services, ports, volumes, environment, health checks, configs, secrets and limits. Services
still find each other by name. The command lists what behaves differently, every key that is left out, what the node must allow, and
what to do before running the job.

Named volumes remain the same Docker volumes. Secret values go to <job>.secrets.json instead of the job file.

Variables come from the environment and from the .env file next to the Compose file.`,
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
    'env-file': { kind: 'text', hint: 'path', help: 'File to read instead of .env.' },
    profile: { kind: 'list', hint: 'name', help: 'Include the services of this profile; * for all.' },
    'open-internal-networks': {
      kind: 'bool',
      help: 'Let services of internal networks share a network that has outbound access.',
    },
    force: { kind: 'bool', help: 'Overwrite existing files.' },
  },
  usesApi: false,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the Compose file');
    const path = args[0] ?? '';
    const text = await context.readInput(path === '-' ? path : resolve(context.cwd, path), maxComposeBytes);
    const directory = path === '-' ? context.cwd : dirname(resolve(context.cwd, path));
    const missing = new Set<string>();
    const { composeJobName, composeProjectName, convertStack, projectFiles, readCompose, readProjectEnv } =
      await import('#migrate');
    const envFile = flags.text('env-file') ? resolve(context.cwd, flags.text('env-file')) : undefined;
    const values = { ...readProjectEnv(directory, envFile), ...context.env };
    const file = readCompose({
      text,
      filename: path === '-' ? 'stdin' : path,
      scope: { values, onMissing: (name) => missing.add(name) },
      profiles: flags.list('profile'),
      readFile: (name) => readFileSync(resolve(directory, name), 'utf8'),
    });
    const job = composeJobName(flags.text('name') || file.name || basename(directory));
    const secretsFile = join(dirname(flags.text('out')), `${job}.secrets.json`);
    const stack = convertStack(file, {
      job,
      project: composeProjectName(file.name, directory, values),
      hostname: hostname(),
      secretsFile,
      allowEgress: flags.bool('open-internal-networks'),
      files: projectFiles(directory, values),
    });
    const hcl = formatHcl(stack.hcl, `${job}.nomad.hcl`);
    const needs = nodeRequirements(validJob(hcl, `${job}.nomad.hcl`, directory), stack.hostNetworks);
    const secretsPath = resolve(context.cwd, secretsFile);
    if (stack.secrets !== undefined && !flags.bool('force'))
      await refuseOtherSecrets(secretsPath, stack.secrets);
    const out = await written(context, flags, { job, hcl });
    if (stack.secrets !== undefined) {
      // An existing file would keep its mode.
      await rm(secretsPath, { force: true });
      await writeFile(secretsPath, stack.secrets, { flag: 'wx', mode: 0o600 });
    }
    const say = (line: string): void =>
      out === undefined ? context.ui.error(line) : context.ui.output(line);
    for (const name of missing) say(`note  the variable ${name} has no value: it is empty`);
    for (const remark of stack.remarks) say(`note  ${remark}`);
    if (stack.secrets !== undefined)
      say(`note  ${secretsFile} holds secret values: delete it after "serai var put"`);
    if (needs.length > 0)
      say(`\nThe node's configuration must allow:\n${needs.map((line) => `  ${line}`).join('\n')}`);
    if (stack.before.length > 0)
      say(`\nBefore it runs:\n${stack.before.map((line) => `  ${line}`).join('\n')}`);
    if (out !== undefined) say(`\nWrote ${out}. Run it with: serai job run ${shellQuote(out)}`);
    return 0;
  },
};

/** Parses the converted job. @throws AppError `invalid` if `job validate` would reject it */
function validJob(source: string, filename: string, directory: string): Job {
  const parsed = parseJob(
    { source, filename, variables: [], varFiles: [], env: {}, strict: true, hcl1: false },
    { random: systemRandom, files: localFiles(directory) },
  );
  const job = canonicalizeJob(parsed.job);
  const { errors } = validateJob(job);
  if (errors.length > 0)
    throw new AppError('invalid', `the converted job is not valid:\n${errors.join('\n')}`);
  return job;
}

/** The attributes of a node that allows nothing optional. */
const strictNode = {
  'driver.docker.allow_memory_hard_limit': 'false',
  'driver.docker.caps': '',
  'driver.docker.log_drivers': safeLogDrivers.join(),
};

/** Returns the client settings that the job depends on, each with the tasks that need it. */
function nodeRequirements(job: Job, hostNetworks: ReadonlyMap<string, string>): string[] {
  const users = new Map<string, Set<string>>();
  for (const group of job.TaskGroups ?? [])
    for (const task of group.Tasks ?? [])
      for (const { setting, isAgentSetting, driver, isAllowed } of privilegeRequests(task, group)) {
        if (isAllowed(strictNode)) continue;
        const line = isAgentSetting ? setting : `${setting} in the config of plugin "${driver}"`;
        users.set(line, (users.get(line) ?? new Set<string>()).add(task.Name));
      }
  return [
    ...[...users].map(([line, tasks]) => `${line}, for ${[...tasks].join(', ')}`),
    ...[...hostNetworks].map(
      ([name, cidr]) =>
        `host_network "${name}" { cidr = "${cidr}" } in the client block, for ports on that address only`,
    ),
  ];
}

async function refuseOtherSecrets(path: string, text: string): Promise<void> {
  if (existsSync(path) && (await readFile(path, 'utf8')) !== text)
    throw new AppError('conflict', `${path} already exists with other content: overwrite it with -force`);
}

/** Writes the job file and returns its name, or undefined if it went to standard output. */
async function written(
  context: CommandContext,
  flags: Flags,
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
