// SPDX-License-Identifier: MPL-2.0
// Which audit log is meant: files that are named, or those of the agent that "serai up" started.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { filesOf } from '#audit';
import { AppError } from '#base';
import { dataDirectory, layoutOf, readAgent } from '#bootstrap';
import type { CommandContext } from '../../command.ts';
import { readContext } from '../../context/saved-context.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';

export const logFlags: FlagSpecs = {
  'data-dir': {
    kind: 'text',
    hint: 'path',
    help: 'Data directory of the agent whose log it is. Default: that of "serai up".',
  },
};

export interface LogFiles {
  /** the oldest first */
  readonly files: readonly string[];
  /** where the agent keeps the key of its log */
  readonly directory: string;
  /** it is what that agent writes now, no copy and no part: its end is known */
  readonly whole: boolean;
}

/** With each file come the closed ones that belong to it. */
export async function logFiles(
  context: CommandContext,
  flags: Flags,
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
        `there is no audit log ${path}: name the file, or the agent with -data-dir; what to look for is said with flags such as -operation`,
      );
    for (const file of await filesOf(path)) if (!files.includes(file)) files.push(file);
  }
  return { files, directory: join(dataDir, 'audit'), whole: files.at(-1) === usual };
}

/** Of the agent that commands go to, where it is on this machine; else ''. */
function contextDataDir({ env }: CommandContext): string {
  const dataDir = readContext(env)?.dataDir ?? '';
  return existsSync(dataDir) ? dataDir : '';
}

/** Files that are named are read whatever is wrong with that configuration. */
function logIfKnown(context: CommandContext, dataDir: string): string {
  try {
    return usualLog(context, dataDir);
  } catch {
    return '';
  }
}

/** As the configuration in the data directory says. */
function usualLog(context: CommandContext, dataDir: string): string {
  const layout = layoutOf(dataDir);
  const sinks = existsSync(layout.configFile)
    ? Object.values(readAgent(layout, context.env).config.audit.sink)
    : [];
  const path = sinks.find(({ type }) => type === 'file')?.path ?? '';
  return path === '' ? join(dataDir, 'audit', 'audit.log') : resolve(path);
}
