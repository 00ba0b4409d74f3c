// SPDX-License-Identifier: MPL-2.0

import { basename, isAbsolute, posix } from 'node:path';
import { Readable } from 'node:stream';
import type { Job } from '@serai/api';
import { UsageError } from '#base';
import { copyFromContainer, copyIntoContainer } from '#compose';
import { projectMounts } from '#model';
import { type CommandContext, defineCommand } from '../../command.ts';
import { runExec } from '../../exec/exec-session.ts';
import { processTerminal } from '../../exec/local-terminal.ts';
import type { Ui } from '../../terminal.ts';
import { sessionTarget } from '../alloc/exec.ts';
import { commandRequest, runningReplicas } from './instances.ts';
import { composeGlobalFlags, selectedComposeJob } from './project.ts';

function parseServicePath(text: string): { readonly service: string; readonly path: string } {
  const [, service = '', path = text] = (!isAbsolute(text) && /^([^.:][^:]*):(.*)$/s.exec(text)) || [];
  return { service, path };
}

const isInMount = (job: Job, service: string, path: string): boolean =>
  projectMounts(job).some(
    ({ Service, Target }) => Service === service && `${path}/`.startsWith(`${Target}/`),
  );

/** Returns a copy whose commands run as a user, or with '' as the service's own. */
type CopyAs = (
  user: string,
  errors: Pick<Ui, 'writeError' | 'error'>,
) => Parameters<typeof copyIntoContainer>[0];

/** Number of characters of a container's errors that are buffered until a copy's outcome is known. */
const bufferedErrorLength = 16_384;

/** Copies into a container as root, or else as the service's user, since root may lack the capability to write there. */
async function copyAsEitherUser({ ui, signal }: CommandContext, copyAs: CopyAs): Promise<void> {
  let buffered = '';
  const buffer = (chunk: string | Uint8Array): void => {
    buffered = `${buffered}${Buffer.from(chunk)}`.slice(-bufferedErrorLength);
  };
  const asRoot = copyAs('0', {
    writeError: async (chunk) => buffer(chunk),
    error: (line) => buffer(`${line}\n`),
  });

  try {
    await copyIntoContainer(asRoot);
  } catch (error) {
    if (signal.aborted) throw error;
    await copyIntoContainer(copyAs('', ui));
    buffered = '';
    ui.warn("root could not write the files, so they belong to the service's user");
  } finally {
    if (buffered !== '') await ui.writeError(buffered);
  }
}

/** The `serai compose cp` command. */
export const command = defineCommand({
  usage: 'compose cp [options] <source> <destination>',
  help: `
Copies a file or directory to or from a running service, whose path is written as SERVICE:PATH. A source that ends in
"/." means the content of a directory, and "-" is a tar archive on standard input or output. The image needs sh and tar.

Root writes the files. If it can't, the service's own user does, except from standard input or with -archive.
What is not copied into a volume is lost when the container is replaced.`,
  flags: {
    ...composeGlobalFlags,
    index: { kind: 'int', help: 'Replica to use, counted from 1. Default: from the first, and to all.' },
    archive: { kind: 'bool', alias: 'a', help: 'Keep the owners of the files.' },
    'as-service': { kind: 'bool', help: "Copy as the service's own user, who then owns the files." },
    'follow-link': { kind: 'bool', alias: 'L', help: 'Follow the source if it is a symbolic link.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const [from, to, extra] = args.map(parseServicePath);
    if (!from?.path || !to?.path || extra || (from.service === '') === (to.service === ''))
      throw new UsageError('this command takes two paths, one of them as SERVICE:PATH');

    const { ui, cwd, terminal = processTerminal() } = context;
    const { api, job } = await selectedComposeJob(context, flags);
    const service = from.service || to.service;
    const index = flags.int('index') || (from.service ? 1 : 0);
    const allocs = await runningReplicas(api, { job, service, index });
    if (from.path === '-' && allocs.length > 1)
      throw new UsageError('standard input can go to only one replica: pass -index');

    for (const alloc of allocs) {
      const copyAs: CopyAs = (user, errors) => ({
        cwd,
        from: from.path,
        to: to.path,
        keepsOwners: flags.bool('archive'),
        followsLink: flags.bool('follow-link'),
        exec: async (words, { input = Readable.from([]), write = errors.writeError.bind(errors) } = {}) => {
          const target = await sessionTarget(
            context,
            flags,
            commandRequest(api, alloc, { task: service, words, user }),
          );
          const output = {
            write,
            writeError: errors.writeError.bind(errors),
            error: errors.error.bind(errors),
          };
          return await runExec(
            { ...context, terminal: { ...terminal, input, release: () => input.destroy() } },
            { target, tty: false, interactive: true, escapeKey: 'none', output },
          );
        },
      });

      const copy = copyAs(flags.bool('as-service') ? '' : '0', ui);
      if (from.service) await copyFromContainer(copy, to.path === '-' ? ui.write.bind(ui) : undefined);
      else if (from.path === '-') await copyIntoContainer(copy, terminal.input);
      else if (flags.bool('as-service') || copy.keepsOwners) await copyIntoContainer(copy);
      else await copyAsEitherUser(context, copyAs);
    }
    if (to.service && !isInMount(job, service, posix.resolve('/', to.path, basename(from.path))))
      ui.warn(
        `${to.path} is in no volume of ${service}, so a release that replaces the container deletes the copy`,
      );
    return 0;
  },
});
