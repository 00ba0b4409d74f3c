// SPDX-License-Identifier: MPL-2.0
// Adapts the messages of Compose and backup commands to their readers. Many come from servers, which see no flags and
// use Nomad's terms.

import { shellQuote } from '#base';
import { inProjectTerms } from '#model';
import type { Flags } from './flags.ts';
import type { Ui } from './terminal.ts';

const selectingFlags = ['namespace', 'project-name', 'project-directory', 'file', 'env-file'];
/** The standard output of these commands is the user's own data. */
const printsData = ['compose config', 'compose logs', 'compose ps'];
/** Starts a heading that the output of a task follows. */
const excerptTitle = /^ {4}Last std(out|err) of /;

/** Replaces Nomad's "Unexpected response code: 500 (reason)" with the reason. Scripts recognize a denial by its 403. */
const withoutStatus = (text: string): string =>
  text.replace(/Unexpected response code: (\d+) \(((?:[^()]|\([^()]*\))*)\)/g, (_, status, reason) =>
    status === '403' || reason === '' ? `${reason || 'the request failed'} (HTTP ${status})` : reason,
  );

/**
 * Returns a terminal that prints the servers' errors without their HTTP status. For a Compose command, it also uses the
 * project's terms, and adds the flags which selected the project to each quoted `serai compose` command.
 */
export function withProjectMessages(ui: Ui, command: string, { inOrder }: Flags<never>): Ui {
  const isCompose = command.startsWith('compose ');
  const flags = inOrder
    .filter(({ name }) => isCompose && selectingFlags.includes(name))
    .map(({ name, value }) => `-${name}=${shellQuote(value)} `)
    .join('');
  const scoped = (text: string): string => text.replace(/(?<=(?: "|: )serai compose )/g, () => flags);
  const reworded = (text: string): string =>
    isCompose ? scoped(inProjectTerms(withoutStatus(text))) : withoutStatus(text);
  const isData = (text: string): boolean =>
    !isCompose || printsData.includes(command) || excerptTitle.test(text);
  return {
    output: (text) => ui.output(isData(text) ? text : reworded(text)),
    error: (text) => ui.error(reworded(text)),
    warn: (text) => ui.warn(reworded(text)),
    write: (chunk) => ui.write(chunk),
    writeError: (chunk) => ui.writeError(typeof chunk === 'string' ? scoped(chunk) : chunk),
    color: ui.color,
    interactive: ui.interactive,
    get width(): number {
      return ui.width;
    },
    get height(): number {
      return ui.height;
    },
  };
}
