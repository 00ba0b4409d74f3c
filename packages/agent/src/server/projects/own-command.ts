// SPDX-License-Identifier: MPL-2.0
// Recognizes a one-off run that would start a service's server a second time, on the data of the first. Pure.

import { posix } from 'node:path';
import type { Job } from '@serai/api';
import { findServiceGroup, findServiceTask, groupRelease } from '#model';

type Words = readonly string[];

const hasProgram = (words: Words): boolean => words[0]?.startsWith('-') === false;
const startsWith = (words: Words, start: Words): boolean => start.every((word, at) => word === words[at]);

/** Returns a command without the directory of its program, and for "sh -c" the last command of the script. */
function normalized([path = '', ...args]: Words): Words {
  const program = posix.basename(path);
  if (!/^(ba|da|a)?sh$/.test(program) || args[0] !== '-c') return [program, ...args];
  const commands = (args[1] ?? '').trim().split(/;|&&|\n/);
  const lastCommand = (commands.at(-1) ?? '').trim();
  const [last = '', ...rest] = lastCommand.replace(/^exec\s+/, '').split(/\s+/);
  return [posix.basename(last), ...rest];
}

/** Returns the words after `python -m` or `-jar`, beginning with the module or archive, or undefined if there is neither. */
function fromModule(words: Words): Words | undefined {
  const at = words.indexOf(words[0]?.startsWith('python') ? '-m' : '-jar');
  return at < 0 ? undefined : [posix.basename(words[at + 1] ?? ''), ...words.slice(at + 2)];
}

/** Matches a subcommand, unlike an option, a file or an address. */
const subcommand = /^[a-z][\w-]*(:[a-z][\w-]*)*$/i;

/** Whether a run has its service's own command, apart from options. Undefined if that command is unknown. */
export function isOwnCommand(
  job: Job,
  run: { readonly Service: string; readonly Entrypoint: Words | null; readonly Command: Words | null },
): boolean | undefined {
  const words = [...(run.Entrypoint ?? []), ...(run.Command ?? [])].filter(Boolean);
  if (!hasProgram(words)) return true;

  const group = findServiceGroup(job, run.Service);
  const { command, args, entrypoint } = findServiceTask(job, run.Service)?.Config ?? {};
  const ofImage = groupRelease(job, group?.Name ?? '')?.Images?.[run.Service]?.Command;
  const found = [[command, args], [entrypoint, command, args], [ofImage]]
    .map((parts) => parts.flat().filter(Boolean).map(String))
    .find(hasProgram);
  if (!found) return undefined;

  let own = normalized(found);
  let given = normalized(words);
  // The script is the program, whatever interprets it.
  if (own[1] && /\.(py|[cm]?js|ts|rb|php|pl)$/.test(own[1])) {
    if (!given.includes(own[1])) return false;
    [own, given] = [own.slice(1), given.slice(given.indexOf(own[1]))];
  } else if (fromModule(given)) {
    own = fromModule(own) ?? own;
    given = fromModule(given) ?? given;
  }
  if (startsWith(given, own)) return !subcommand.test(given[own.length] ?? '');

  const option = given.findIndex((word) => word.startsWith('-'));
  return startsWith(own, option < 0 ? given : given.slice(0, option));
}
