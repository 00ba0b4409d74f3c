// SPDX-License-Identifier: MPL-2.0
// Locates audit log files: those named on the command line, or those of the agent that "serai up" started.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { filesOf } from '#audit';
import { AppError } from '#base';
import { dataDirectory, dataDirLayout, readLocalAgent } from '#bootstrap';
import type { CommandContext } from '../../command.ts';
import { readContext } from '../../context/saved-context.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';

/** The flags with which a command reads one agent's audit log instead of the cluster's. */
export const auditLogFlags = {
  local: { kind: 'bool', help: "Read the log of this machine's agent instead of the cluster's." },
  'data-dir': {
    kind: 'text',
    hint: 'path',
    help: 'Like -local, for the agent with this data directory.',
  },
} satisfies FlagSpecs;

/** Whether a command's flags or arguments select files instead of the cluster's audit log. */
export const readsFiles = (flags: Flags<'data-dir' | 'local'>, args: readonly string[]): boolean =>
  args.length > 0 || flags.bool('local') || flags.text('data-dir') !== '';

interface LogFiles {
  /** Paths, oldest first. */
  readonly files: readonly string[];
  /** Directory with the log's signing key. */
  readonly directory: string;
  /** Whether the files end with the agent's live log, so that its expected end is known. */
  readonly whole: boolean;
}

/** Resolves the audit log files that a command should read, including the rotated files of each log. */
export async function findAuditLogFiles(
  context: CommandContext,
  flags: Flags<'data-dir'>,
  args: readonly string[],
): Promise<LogFiles> {
  const isRoot = process.getuid?.() === 0;
  const dataDir = dataDirectory(flags.text('data-dir') || contextDataDir(context), { ...context, isRoot });
  const usual = args.length > 0 ? logIfKnown(context, dataDir) : usualLog(context, dataDir);
  const paths = args.length > 0 ? args.map((path) => resolve(context.cwd, path)) : [usual];
  const files: string[] = [];
  for (const path of paths) {
    if (!existsSync(path))
      throw new AppError(
        'not-found',
        `there is no audit log ${path}: pass a file, or the data directory with -data-dir; to filter, use flags such as -operation`,
      );
    for (const file of await filesOf(path)) if (!files.includes(file)) files.push(file);
  }
  return { files, directory: join(dataDir, 'audit'), whole: files.at(-1) === usual };
}

/** Returns the data directory of the saved context's agent if it is on this machine, or ''. */
function contextDataDir({ env }: CommandContext): string {
  const dataDir = readContext(env)?.dataDir ?? '';
  return existsSync(dataDir) ? dataDir : '';
}

/** Returns the agent's configured log path, or '' if its configuration is invalid. Named files do not need it. */
function logIfKnown(context: CommandContext, dataDir: string): string {
  try {
    return usualLog(context, dataDir);
  } catch {
    return '';
  }
}

/** Returns the audit log path from the configuration in the data directory. */
function usualLog(context: CommandContext, dataDir: string): string {
  const layout = dataDirLayout(dataDir);
  const sinks = existsSync(layout.configFile)
    ? Object.values(readLocalAgent(layout, context.env).config.audit.sink)
    : [];
  const path = sinks.find(({ type }) => type === 'file')?.path ?? '';
  return path === '' ? join(dataDir, 'audit', 'audit.log') : resolve(path);
}
