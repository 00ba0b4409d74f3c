// SPDX-License-Identifier: MPL-2.0
// Connects this terminal to the standard streams of a one-off run.

import { PassThrough } from 'node:stream';
import { AppError } from '#base';
import type { CommandContext } from '../command.ts';
import { type AttachOutcome, NotStartedError } from '../monitor/one-off-run.ts';
import type { LocalTerminal } from '../terminal.ts';
import { type ExecOptions, runExec } from './exec-session.ts';

/** A run has not started, because the cluster or a proxy allows no session with it. */
export class NoSessionError extends NotStartedError {}

/** Runs the session of a one-off run until its output ends or the connection breaks. */
export async function attachToRun(
  context: CommandContext,
  { terminal, target, tty }: Pick<ExecOptions, 'target' | 'tty'> & { readonly terminal: LocalTerminal },
): Promise<AttachOutcome> {
  const { ui } = context;
  const copied = { stdout: 0, stderr: 0 };
  let hasInput = false;
  let isBinary = false;
  const input = terminal.input.pipe(new PassThrough());
  terminal.input.on('error', () => input.end());
  terminal.input.once('data', () => {
    hasInput = true;
  });
  const counting = (stream: keyof typeof copied) => (chunk: string | Uint8Array) => {
    copied[stream] += chunk.length;
    isBinary ||= typeof chunk !== 'string' && chunk.includes(0);
    return stream === 'stdout' ? ui.write(chunk) : ui.writeError(chunk);
  };
  const output = { write: counting('stdout'), writeError: counting('stderr'), error: ui.warn.bind(ui) };
  const options = { target, tty, interactive: true, escapeKey: 'none', output };
  const code = await runExec({ ...context, terminal: { ...terminal, input } }, options).catch(
    (error: unknown) => {
      terminal.input.unpipe(input);
      const { message, context: details } = AppError.from(error);
      // After any other failure, the session may have reached the node.
      if (Number(details?.['status']) < 500)
        throw new NoSessionError(`its WebSocket was rejected: ${message}`);
      throw new NotStartedError(`${message}\nWith -interactive=false, a run needs no WebSocket.`);
    },
  );
  // Docker's log keeps only text intact.
  const loss = hasInput ? 'perhaps some input' : isBinary ? 'the rest of the output' : '';
  return { isComplete: code === 0, loss, copied };
}
