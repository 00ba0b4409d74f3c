// SPDX-License-Identifier: MPL-2.0
// Tells a command that a person typed from one in a script that runs on the same terminal. A shell makes a typed command
// the leader of the terminal's foreground process group, while a script's commands are only members of it.

import { readFileSync } from 'node:fs';
import { localPlatform, runProgram } from '#base';

/** Maximum number of ancestors that are examined. */
const maxAncestors = 16;

/** A process, as far as it tells how a command was started. */
export interface Ancestor {
  readonly commandLine: string;
  readonly leadsForeground: boolean;
}

/** Programs that run the one command on their command line. npx does so through `sh -c`. */
const wrapper = /^(\S*\/)?((sudo|doas|time|timeout|npx|npm exec)( |$)|(ba|da|z)?sh -c [^;&|\n]*$)/;
/** A shell that runs a file. With `set -m`, its commands lead the foreground too. */
const scriptShell = /^(\S*\/)?(ba|da|z|k)?sh( -[a-hj-z]+)* [^-]/;

/** Whether a person typed the first of these processes, each of which is the child of the next. Undefined if it is unknown. */
export function isTyped(chain: readonly Ancestor[]): boolean | undefined {
  const starter = chain.findIndex(({ commandLine }, at) => at > 0 && !wrapper.test(commandLine));
  // Only the outermost wrapper counts, since sudo gives its command a terminal of its own.
  const outermost = chain.at(starter < 0 ? -1 : starter - 1);
  // Windows has no such processes to examine, and `ssh -t` and `docker exec -t` hide what started them.
  if (
    !outermost ||
    (starter < 0 && outermost.leadsForeground) ||
    chain[starter]?.commandLine.startsWith('sshd')
  )
    return undefined;
  return outermost.leadsForeground && !scriptShell.test(chain[starter]?.commandLine ?? '');
}

/** Returns a process's parent, its terminal's foreground group, and its arguments. */
async function describe(pid: number): Promise<readonly (string | undefined)[]> {
  if (!localPlatform.runsAgents) {
    const { stdout } = await runProgram('/bin/ps', [
      '-o',
      'ppid=',
      '-o',
      'tpgid=',
      '-o',
      'args=',
      '-p',
      String(pid),
    ]);
    return stdout.trim().split(/\s+/);
  }
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return [fields[1], fields[5], ...readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')];
}

/** Whether a person typed this command. */
export async function wasTyped(): Promise<boolean | undefined> {
  const chain: Ancestor[] = [];
  for (let pid = process.pid; pid > 0 && chain.length < maxAncestors; ) {
    const [parent, foreground, ...words] = await describe(pid).catch(() => []);
    if (foreground === undefined) break;
    const commandLine = words.join(' ').trim();
    chain.push({ commandLine, leadsForeground: Number(foreground) === pid });
    pid = chain.length === 1 || wrapper.test(commandLine) ? Number(parent) : 0;
  }
  return isTyped(chain);
}
