// SPDX-License-Identifier: MPL-2.0
// Reads the agent's past log from its log file or from the systemd journal.

import { spawn } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { AppError } from '#base';
import { activeLogPath } from './log-file.ts';

/** Maximum number of concurrent journal exports per agent, each of which is a process. Further ones get a 429. */
const maxJournalExports = 8;
/** Maximum length in characters of journalctl's output in an error message. */
const maxJournalErrorLength = 500;

interface JournalQuery {
  readonly unit: string;
  readonly sinceSeconds: number;
  readonly follow: boolean;
}

/** Streams the agent's log file or its unit's journal. */
export class StoredLog {
  readonly #logFile: string;
  readonly #searchPath: string | undefined;
  #journalExports = 0;

  /** `logFile` is the value of `log_file`, and `searchPath` the PATH on which journalctl is found. */
  constructor(options: { readonly logFile: string; readonly searchPath: string | undefined }) {
    this.#logFile = options.logFile;
    this.#searchPath = options.searchPath;
  }

  /** Yields the active log file, without rotated ones. */
  async *file(signal: AbortSignal): AsyncGenerator<string> {
    if (this.#logFile === '')
      throw new AppError('invalid', 'this agent has no log file: set log_file, or export its journal');
    try {
      yield* createReadStream(activeLogPath(this.#logFile), { encoding: 'utf8', signal });
    } catch (error) {
      signal.throwIfAborted();
      throw new AppError('unavailable', `cannot read the log file: ${AppError.from(error).message}`);
    }
  }

  /** Yields a unit's journal. The caller must have validated the unit's name. */
  async *journal({ unit, sinceSeconds, follow }: JournalQuery, signal: AbortSignal): AsyncGenerator<string> {
    if (this.#journalExports >= maxJournalExports)
      throw new AppError(
        'limit',
        `${maxJournalExports} journal exports are running: retry when one has ended`,
      );
    const args = [
      '--no-pager',
      `--unit=${unit}`,
      `--since=-${sinceSeconds}s`,
      ...(follow ? ['--follow', '--no-tail'] : []),
    ];
    const child = spawn('journalctl', args, {
      env: { PATH: this.#searchPath },
      stdio: ['ignore', 'pipe', 'pipe'],
      signal,
    });
    let output = '';
    const failure = new Promise<string | undefined>((resolve) => {
      child.on('error', ({ message }) => resolve(message));
      child.on('close', (code, killedBy) =>
        resolve(code === 0 ? undefined : output.trim() || `exit status ${code ?? killedBy}`),
      );
    });
    child.stderr.on('data', (chunk) => {
      output = `${output}${chunk}`.slice(-maxJournalErrorLength);
    });
    this.#journalExports += 1;
    try {
      yield* child.stdout.setEncoding('utf8');
      const reason = await failure;
      signal.throwIfAborted();
      if (reason) throw new AppError('unavailable', `cannot read the journal with journalctl: ${reason}`);
    } finally {
      this.#journalExports -= 1;
      if (child.pid !== undefined) child.kill();
    }
  }
}
