// SPDX-License-Identifier: MPL-2.0
// What `machine add`, `upgrade` and `remove` share: their flags and their logins.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { AppError, localPlatform, Secret, UsageError } from '#base';
import { forEachMachine, inspect, type Machine, type Session, SshHost } from '#provision';
import type { CommandContext } from '../../command.ts';
import { contextDirectory } from '../../context/saved-context.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { askHidden } from '../../input.ts';

/** Maximum number of hosts in one `serai machine add` or `upgrade`. More are rejected. */
const maxHosts = 200;
/** Maximum size in bytes of the file with the sudo password. */
const maxPasswordFileBytes = 1_024;

/** The flags of the commands that work over SSH. */
export const loginFlags = {
  package: {
    kind: 'list',
    hint: 'file',
    help: "Debian package to install, one for each architecture. Default: in a clone, this CLI's own build.",
  },
  'sudo-password-file': {
    kind: 'text',
    hint: 'path',
    help: 'File with the password that sudo needs on the hosts, or "-" for standard input. Default: ask for it.',
  },
  'dry-run': { kind: 'bool', help: 'Inspect the hosts and print the plan, but change nothing.' },
} as const satisfies FlagSpecs;

type LoginFlags = Flags<'sudo-password-file'>;

/** Logs in to all hosts and inspects them, runs `work`, and logs out. An `optional` host is skipped if its login fails. */
export async function withMachines<T>(
  context: CommandContext,
  flags: LoginFlags,
  {
    destinations,
    optional = [],
    packages = [],
  }: {
    readonly destinations: readonly string[];
    readonly optional?: readonly string[];
    readonly packages?: readonly string[];
  },
  work: (session: Session, machines: readonly [Machine, ...Machine[]]) => Promise<T>,
): Promise<T> {
  const { ui, env, clock, signal } = context;
  if (destinations.length === 0 || destinations.length > maxHosts)
    throw new UsageError(`name 1 to ${maxHosts} machines as you would for ssh, such as admin@203.0.113.1`);
  const session: Session = {
    clock,
    signal,
    packages: packages.map((path) => resolve(context.cwd, path)),
    report: (text, host) => ui.output(host ? `    ${host.name}: ${text}` : `==> ${text}`),
  };
  const passwordFor = await passwordSource(context, flags);
  const onMessage = (text: string): void => ui.warn(text.trimEnd());

  const sockets = await mkdtemp(join(tmpdir(), 'serai-'));
  const logins: { readonly host: SshHost }[] = [];
  try {
    for (const destination of new Set(destinations)) {
      const controlPath = localPlatform.hasFileModes ? join(sockets, String(logins.length)) : undefined;
      logins.push({ host: new SshHost(destination, { env, signal, controlPath, onMessage }) });
    }

    session.report(`Inspecting ${destinations.join(', ')}`);
    const opened: typeof logins = [];
    const open = async ({ host }: (typeof logins)[number]): Promise<void> => {
      try {
        await host.open((failures) => passwordFor(host, failures));
        opened.push({ host });
      } catch (error) {
        if (!optional.includes(host.name) || optional.length === logins.length) throw error;
      }
    };
    // One at a time, because ssh may ask about a host key or for a password.
    await forEachMachine(session, logins, open, 1);

    const machines = await forEachMachine(session, opened, ({ host }) => inspect(session, host));
    return await work(session, machines as [Machine, ...Machine[]]);
  } finally {
    if (signal.aborted)
      ui.warn('==> Interrupted. A machine finishes its current step. Run this command again to continue.');
    await Promise.all(logins.map(({ host }) => host.close()));
    await rm(sockets, { recursive: true, force: true });
  }
}

/** Returns a function that supplies sudo passwords. A host gets another's password only if the user chooses that. */
async function passwordSource(
  { readInput, prompt, ui }: CommandContext,
  flags: LoginFlags,
): Promise<(host: SshHost, failures: number) => Promise<Secret | undefined>> {
  if (flags.has('sudo-password-file')) {
    const [line = ''] = (await readInput(flags.text('sudo-password-file'), maxPasswordFileBytes)).split(
      /\r?\n/,
    );
    return async (_host, failures) => (failures === 0 ? new Secret(line) : undefined);
  }

  let last: Secret | undefined;
  return async ({ name }, failures) => {
    if (!prompt)
      throw new AppError(
        'denied',
        'sudo needs a password: run this command on a terminal, or pass -sudo-password-file',
      );
    if (failures > 0) {
      ui.warn('sudo did not accept that.');
      last = undefined;
    }
    const typed = await askHidden(`sudo password for ${name}${last ? ' (Enter for the same)' : ''}: `);
    if (typed === undefined) return undefined;
    if (typed !== '') last = new Secret(typed);
    return last;
  };
}

/** Returns the directory of the CLI's context. @throws UsageError if the environment names none */
export function requireContextDirectory({ env }: CommandContext): string {
  const directory = contextDirectory(env);
  if (directory === undefined) throw new UsageError(`set ${localPlatform.homeVariable} or SERAI_CONTEXT`);
  return directory;
}
