// SPDX-License-Identifier: MPL-2.0
// Parses the command typed for a task terminal. Pure.

/** Runs bash if the image has it, otherwise sh. `exec` avoids leaving a parent shell. */
const shell = ['/bin/sh', '-c', 'command -v bash >/dev/null 2>&1 && exec bash || exec sh'] as const;

/** Splits a command line into arguments, honoring quotes. An empty command starts a shell. */
export function splitCommand(command: string): readonly string[] {
  const words = command.match(/(?:[^\s"']+|"[^"]*"|'[^']*')+/g);
  return words?.map((word) => word.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2')) ?? shell;
}
