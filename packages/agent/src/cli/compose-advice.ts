// SPDX-License-Identifier: MPL-2.0
// Makes the commands that a Compose command suggests act on the same project. Many come from servers, which see no flags.

import { shellQuote } from '#base';
import type { Flags } from './flags.ts';
import type { Ui } from './terminal.ts';

const selectingFlags = ['namespace', 'project-name', 'project-directory', 'file', 'env-file'];
/** The standard output of these commands is the user's own data. */
const printsData = ['compose config', 'compose logs', 'compose ps'];

/** Returns a terminal that adds the flags which selected the project to each quoted `serai compose` command. */
export function withProjectInAdvice(ui: Ui, command: string, { inOrder }: Flags<never>): Ui {
  const given = inOrder.filter(({ name }) => selectingFlags.includes(name));
  if (!command.startsWith('compose ') || given.length === 0) return ui;

  const flags = given.map(({ name, value }) => `-${name}=${shellQuote(value)} `).join('');
  const scoped = (text: string): string => text.replace(/(?<=(?: "|: )serai compose )/g, () => flags);
  return {
    output: (text) => ui.output(printsData.includes(command) ? text : scoped(text)),
    error: (text) => ui.error(scoped(text)),
    warn: (text) => ui.warn(scoped(text)),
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
