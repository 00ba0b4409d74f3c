// SPDX-License-Identifier: MPL-2.0
// What a confined task needs of the host's files, without changing them: an entry for its account, and a path to its directory.

import { chmodSync, existsSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { confinedGid } from '#model';
import type { LaunchSpec, UserIdentity } from '#supervisor';
import type { TaskExec } from '../contract.ts';

type View = NonNullable<LaunchSpec['view']>;

/** Prepares the view of a confined task, or of a command in it. Other tasks have none. */
export function confinedView(
  { user, paths }: Pick<TaskExec, 'user' | 'paths'>,
  stateDir: string,
): View | undefined {
  if (!user?.isConfined) return undefined;
  const allocDir = dirname(paths.taskDir);
  return {
    accounts: writeAccounts(user, stateDir),
    passage: passageTo(allocDir, user) ?? passageTo(realpathSync(allocDir), user),
  };
}

function writeAccounts({ name, uid, gid, home }: UserIdentity, directory: string): View['accounts'] {
  if (!existsSync('/etc/passwd') || !existsSync('/etc/group')) return undefined;
  if (`\n${readFileSync('/etc/passwd', 'utf8')}`.includes(`\n${name}:`)) return undefined;
  const write = (file: string, added: string): string => {
    const path = join(directory, file);
    const text = `${readFileSync(join('/etc', file), 'utf8').trimEnd()}\n${added}\n`;
    // The running task may be reading it.
    if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text);
    chmodSync(path, 0o644);
    return path;
  };
  return {
    passwd: write('passwd', `${name}:x:${uid}:${gid}::${/[:\n]/.test(home) ? '/' : home}:/bin/sh`),
    group: write('group', `${name}:x:${gid}:\nserai-confined:x:${confinedGid}:${name}`),
  };
}

/** Finds the topmost directory above `kept` that keeps the user out, as root's home does. */
function passageTo(kept: string, user: UserIdentity): View['passage'] {
  let passage: View['passage'];
  for (let path = dirname(kept); path !== dirname(path); path = dirname(path)) {
    const { mode, uid, gid } = statSync(path);
    const searchBit = uid === user.uid ? 0o100 : user.groups.includes(gid) ? 0o010 : 0o001;
    if ((mode & searchBit) === 0) passage = { closed: path, kept };
  }
  return passage;
}
