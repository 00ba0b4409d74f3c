// SPDX-License-Identifier: MPL-2.0
// Turns restic's error output into errors that name the cause. Versions before 0.17 exit with 1 for nearly all. Pure.

import { decode, ptr, str, struct } from '@serai/api';
import { AppError } from '#base';
import type { CommandResult } from './command.ts';
import type { BackupFault } from './faults.ts';

/** The failures of restic that callers react to. */
type ResticFault =
  | 'no-repository'
  | 'no-snapshot'
  | 'wrong-key'
  | 'locked'
  | 'damaged'
  | 'partial'
  | 'other'
  | BackupFault;

const noSpace = /no space left|quota exceeded|insufficient storage|storage ?(is )?full|no free volumes/i;

/** A target that throttles requests gets restic's own backoff. */
const throttled = /Slow ?Down|reduce your request rate|Too ?Many ?Requests|Service ?Unavailable/i;

/** What precedes the cause in the line about a request that restic repeats. */
const retryNote = /^.+? returned error, retrying after \S+: /;

/** The first that matches applies. Old versions ask whether there is a repository after any failure to open one. */
const causes: readonly (readonly [RegExp, ResticFault, string])[] = [
  [/wrong password or no key found/, 'wrong-key', 'the recovery key does not open the backups in the target'],
  [/repository is already locked/, 'locked', 'another restic process has locked the repository'],
  [/no matching ID found/, 'no-snapshot', 'the target no longer has this backup'],
  [noSpace, 'target-full', 'the backup target is full'],
  [/401 Unauthorized/, 'target-denied', 'the REST server denied the login'],
  [/Host key verification failed/, 'other', "the backup target's host key is not among the known hosts"],
  [
    /Access ?Denied|access key id|signature we calculated|Permission denied|Forbidden/i,
    'target-denied',
    'the backup target denied access',
  ],
  [
    /connection (refused|reset|closed|lost)|no such host|no route to|timed out|timeout|unreachable|not resolve|x509/i,
    'target-unreachable',
    'the backup target is unreachable',
  ],
  [
    /Is there a repository at|repository does not exist/,
    'no-repository',
    'the target has no such repository',
  ],
  [
    /repository contains errors/,
    'damaged',
    'the repository is damaged, so even new backups may not restore: see "Repair a damaged repository" in docs/guides/backups.md',
  ],
];

/** Whether an error is this failure of restic. */
export const hasResticFault = (error: unknown, fault: ResticFault): boolean =>
  error instanceof AppError && error.context['restic'] === fault;

const ErrorLine = struct('ErrorLine', {
  message: ptr(str),
  error: struct('Error', { message: ptr(str) }),
  item: ptr(str),
});

/** Returns the text of a line that restic printed, which may be JSON. */
function textOf(line: string): string {
  try {
    const { message, error, item } = decode(ErrorLine, JSON.parse(line));
    return (message ?? error.message ?? item ?? line).replaceAll('\n', ' ');
  } catch {
    return line;
  }
}

/** Returns the error of a failed restic. A full disk below `ownDirectory` is this machine's, not the target's. */
export function resticError(
  { exitCode, errors }: CommandResult,
  ownDirectory: string,
  verb = 'backup',
): AppError {
  // Go prints a stack trace after some errors, with a function or a source position on each line.
  const lines = errors.map(textOf).filter((line) => line.includes(' ') || exitCode === 3);
  const error = (restic: ResticFault, what: string, line: string | undefined): AppError =>
    new AppError(
      'unavailable',
      line ? `${what} (restic: ${line.replace(retryNote, '').slice(0, 300)})` : what,
      {
        context: { restic, backupFault: restic },
      },
    );

  // Since 0.19, `forget` also exits with 3, if it can't delete a snapshot.
  if (exitCode === 3 && verb === 'backup')
    return error('partial', 'some files could not be read, so the backup does not count', lines[0]);
  const full = lines.find((line) => noSpace.test(line) && line.includes(ownDirectory));
  if (full) return error('disk-full', "this machine's disk is full", full);
  for (const [pattern, fault, what] of causes) {
    const line = lines.find((each) => pattern.test(each));
    if (line) return error(fault, what, line);
  }
  return error('other', exitCode < 0 ? 'restic was killed' : 'restic failed', lines.slice(-2).join('; '));
}

/** Maximum number of times that restic may retry one request to the backup target. On its own, it goes on for 15 minutes. */
const maxRequestRetries = 4;

/** Returns a function for restic's error lines that throws once a request to the target is not worth another attempt. */
export function retryWatcher(ownDirectory: string): (line: string) => void {
  const retries = new Map<string, number>();
  return (line) => {
    // restic does not retry this, and then sometimes hangs instead of exiting.
    if (/^Save\(.+?\) failed: /.test(line) && noSpace.test(line))
      throw resticError({ exitCode: 1, errors: [line] }, ownDirectory);

    const request = /^(.+?) returned error, retrying after /.exec(line)?.[1];
    if (request === undefined) {
      retries.delete(/^(.+?) operation successful after /.exec(line)?.[1] ?? '');
      return;
    }
    if (throttled.test(line)) return;

    const count = (retries.get(request) ?? 0) + 1;
    retries.set(request, count);
    if (count > maxRequestRetries || noSpace.test(line))
      throw resticError({ exitCode: 1, errors: [line] }, ownDirectory);
  };
}
