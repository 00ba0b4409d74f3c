// SPDX-License-Identifier: MPL-2.0
// Runs host commands to completion: CNI plugins, ip, iptables and nft.

import { AppError, commandSearchPath, type ProgramResult, runProgram } from '#base';

/** Timeout in milliseconds for a networking command or CNI plugin. After it, the process is killed. */
const commandTimeoutMs = 60_000;
/**
 * Maximum number of characters kept of each output stream of a networking command. The rest is dropped. A large machine's
 * firewall rules take a few megabytes.
 */
const maxCommandOutputLength = 32 * 1024 * 1024;

/**
 * A networking command to run on a client's host, such as `ip` or `iptables`, with its arguments, environment and
 * input.
 */
export interface HostCommand {
  /** A path, or a name to look up in PATH. */
  readonly file: string;
  readonly args?: readonly string[];
  readonly timeoutMs?: number;
  /** Added to PATH, the only variable that is inherited from the agent. */
  readonly env?: Readonly<Record<string, string>>;
  /** Written to standard input. */
  readonly input?: string;
}

/**
 * A function that runs a networking command, such as `ip` or a CNI plugin, on a client's host and resolves when it
 * exits, with any code.
 * @throws AppError `not-found` if it is not installed
 */
export type RunHostCommand = (hostCommand: HostCommand) => Promise<ProgramResult>;

/** Runs a networking command on the host, with a timeout and bounded output. */
export const runHostCommand: RunHostCommand = ({
  file,
  args = [],
  env = {},
  input = '',
  timeoutMs = commandTimeoutMs,
}) =>
  runProgram(file, args, {
    env: { PATH: commandSearchPath(), ...env },
    input,
    timeoutMs,
    killSignal: 'SIGKILL',
    keptLength: maxCommandOutputLength,
  }).catch((cause: NodeJS.ErrnoException) => {
    const missing = cause.code === 'ENOENT';
    const reason = missing ? 'the command is not installed on this host' : cause.message;
    throw new AppError(missing ? 'not-found' : 'internal', `can't run ${file}: ${reason}`, { cause });
  });

/**
 * Runs a networking command, such as `ip` or `iptables`, on a client's host and returns its standard output.
 * @throws AppError `internal` with its output if it fails
 */
export async function mustRun(run: RunHostCommand, hostCommand: HostCommand): Promise<string> {
  const { exitCode, stdout, stderr } = await run(hostCommand);
  if (exitCode === 0) return stdout;
  const output = summarizeOutput(stderr) || summarizeOutput(stdout) || `exit code ${exitCode}`;
  throw new AppError(
    'internal',
    `${[hostCommand.file, ...(hostCommand.args ?? [])].join(' ')} failed: ${output}`,
  );
}

/** Maximum length in characters of a networking command's output when it is quoted in an error. The rest is cut off. */
const maxQuotedLength = 600;

/** Shortens a command's output to one line for an error message. */
export function summarizeOutput(text: string): string {
  const line = text.trim().replace(/(?<!\s)\s*\n\s*/g, '; ');
  return line.length > maxQuotedLength ? `${line.slice(0, maxQuotedLength)}…` : line;
}
