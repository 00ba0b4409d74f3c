// SPDX-License-Identifier: MPL-2.0

import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { AppError, shellQuote, systemRandom } from '#base';
import { jobFormat, localFiles, parseJob } from '#jobspec';
import type { Command, CommandContext } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import type { Flags } from '../../flags.ts';

/** Maximum size in bytes of a Compose file. Larger files are rejected. */
const maxComposeBytes = 4 * 1024 * 1024;

export const command: Command = {
  usage: 'import compose [options] <file>',
  help: `
Writes a job file from a Compose file: services, ports, volumes, environment, health checks, configs, secrets, limits. Services
find each other by name as before. What works in another way is said, and so is what has to be done before the job runs.

Variables are taken from the environment and from .env beside the file.`,
  flags: {
    out: {
      kind: 'text',
      hint: 'path',
      help: 'File to write; - for standard output. Default: <job>.nomad.hcl here.',
    },
    name: {
      kind: 'text',
      hint: 'job',
      help: 'Name of the job. Default: that of the file, else of its folder.',
    },
    'env-file': { kind: 'text', hint: 'path', help: 'Another file than .env.' },
    profile: { kind: 'list', hint: 'name', help: 'Also the services of this profile; * for all.' },
    force: { kind: 'bool', help: 'Replace a file that is there.' },
  },
  usesApi: false,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the Compose file');
    const path = args[0] ?? '';
    const text = await context.readInput(path === '-' ? path : resolve(context.cwd, path), maxComposeBytes);
    const directory = path === '-' ? context.cwd : dirname(resolve(context.cwd, path));
    const missing = new Set<string>();
    const { composeJobName, convertStack, projectFiles, readCompose, readProjectEnv } = await import(
      '#migrate'
    );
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
    const stack = convertStack(file, job, projectFiles(directory, values));
    const hcl = jobFormat(stack.hcl, `${job}.nomad.hcl`);
    // What is written must be readable, whatever was in the file.
    parseJob(
      {
        source: hcl,
        filename: `${job}.nomad.hcl`,
        variables: [],
        varFiles: [],
        env: {},
        strict: true,
        hcl1: false,
      },
      { random: systemRandom, files: localFiles(directory) },
    );
    const out = await written(context, flags, { job, hcl });
    const say = (line: string): void =>
      out === undefined ? context.ui.error(line) : context.ui.output(line);
    for (const name of missing) say(`mind  the variable ${name} has no value: it is empty`);
    for (const remark of stack.remarks) say(`mind  ${remark}`);
    if (stack.before.length > 0)
      say(`\nBefore it runs:\n${stack.before.map((line) => `  ${line}`).join('\n')}`);
    if (out !== undefined) say(`\n${out} is written. Then: serai job run ${shellQuote(out)}`);
    return 0;
  },
};

/** Returns the name of the file; undefined: it went to standard output. */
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
      `${out} is there already: name another file with -out, or replace it with -force`,
    );
  }
  return out;
}
