// SPDX-License-Identifier: MPL-2.0
// -autocomplete-install and -autocomplete-uninstall: a marked part in the start-up files of shells. What else is in them
// stays as it is, byte for byte; a file is replaced as a whole or not at all.

import { lstat, readFile, realpath, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomic } from '#base';
import { completionScript, type Shell } from './script.ts';

const begin = '# serai completion: begin';
const end = '# serai completion: end';

interface Place {
  readonly shell: Shell;
  readonly path: string;
  /** a file of its own, which exists only for this */
  readonly own: boolean;
  /** the file or folder that shows that somebody uses the shell */
  readonly sign: string;
}

export interface InstallOptions {
  readonly home: string;
  /** XDG_CONFIG_HOME, else ~/.config */
  readonly configHome: string;
  /** absolute path of the program */
  readonly program: string;
}

function places({ home, configHome }: Pick<InstallOptions, 'home' | 'configHome'>): readonly Place[] {
  const fish = join(configHome, 'fish');
  return [
    { shell: 'bash', path: join(home, '.bashrc'), own: false, sign: join(home, '.bashrc') },
    { shell: 'zsh', path: join(home, '.zshrc'), own: false, sign: join(home, '.zshrc') },
    { shell: 'fish', path: join(fish, 'completions', 'serai.fish'), own: true, sign: fish },
  ];
}

export interface Change {
  readonly shell: Shell;
  readonly path: string;
  /** false: it was so already */
  readonly changed: boolean;
}

/** For each shell whose start-up file is there. */
export async function install(options: InstallOptions): Promise<readonly Change[]> {
  const changes: Change[] = [];
  for (const { shell, path, own, sign } of places(options)) {
    if (!(await exists(sign))) continue;
    const before = await textOf(path);
    const part = `${begin}\n${completionScript(shell, options.program)}${end}\n`;
    const rest = own ? '' : without(before ?? '');
    const after = own ? part : `${rest}${rest === '' || rest.endsWith('\n') ? '' : '\n'}${part}`;
    // Where it stands already, it stays where it stands.
    const kept = !own && before?.includes(part) ? before : after;
    if (kept !== before) await replace(path, kept);
    changes.push({ shell, path, changed: kept !== before });
  }
  return changes;
}

export async function uninstall(
  options: Pick<InstallOptions, 'home' | 'configHome'>,
): Promise<readonly Change[]> {
  const changes: Change[] = [];
  for (const { shell, path, own } of places(options)) {
    const before = await textOf(path);
    if (before === undefined || !before.includes(begin)) continue;
    const after = without(before);
    if (own && after.trim() === '') await rm(path);
    else await replace(path, after);
    changes.push({ shell, path, changed: true });
  }
  return changes;
}

/** The text less the marked part. A part whose end is missing is left alone: it is not ours any more. */
function without(text: string): string {
  let rest = text;
  for (;;) {
    const from = rest.indexOf(`${begin}\n`);
    const to = from < 0 ? -1 : rest.indexOf(`${end}\n`, from);
    if (to < 0) return rest;
    rest = rest.slice(0, from) + rest.slice(to + end.length + 1);
  }
}

async function textOf(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

async function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    () => false,
  );
}

/** Replaces a file and keeps its mode. A symbolic link is followed, so that it stays a link. */
async function replace(path: string, text: string): Promise<void> {
  const target = (await exists(path)) ? await realpath(path) : path;
  const mode = await stat(target).then(
    (found) => found.mode & 0o777,
    () => 0o644,
  );
  await writeFileAtomic(target, text, { mode, directoryMode: 0o777 });
}
