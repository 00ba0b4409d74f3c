// SPDX-License-Identifier: MPL-2.0
// `consul debug`: collects an agent's diagnostics into an archive.

import { open, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { makeDirectory, UsageError } from '#base';
import { environmentSecrets, Redactor, writeTarGz } from '#debug';
import { attempting, isCanceled } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { type ConsulCall, consulCommand } from '../api.ts';

/** The API paths that are captured once, by file name. */
const once = { agent: 'agent/self', host: 'agent/host', members: 'agent/members' } as const;
const captures = [...Object.keys(once), 'metrics', 'logs'];
/** Maximum number of log bytes that the Consul-compatible `debug` command captures. The rest is omitted. */
const maxLogBytes = 64 * 1024 * 1024;

/** The `serai consul debug` command. */
export const debug = consulCommand({
  usage: 'debug [options]',
  help: `
Monitors an agent for some time and writes a debug archive with its agent and host information, the members, metrics at each
interval, and its log. Tokens known to this command are redacted, but review the archive before you share it.

"serai operator debug" also collects jobs, allocations and profiles.`,
  flags: {
    duration: { kind: 'duration', default: '5m', help: 'How long to watch.' },
    interval: { kind: 'duration', default: '30s', help: 'Interval between metrics captures.' },
    capture: {
      kind: 'list',
      hint: 'what',
      help: `What to capture: ${captures.join(', ')}. Default: all.`,
    },
    output: {
      kind: 'text',
      hint: 'path',
      help: 'Where to write it, without .tar.gz. Default: consul-debug-<time> in this directory.',
    },
    archive: {
      kind: 'bool',
      default: true,
      help: 'Write an archive. With -archive=false, write a directory.',
    },
  },
  run: async (call) => {
    const { context, flags, print } = call;
    const wanted = wantedOf(flags);
    const durationMs = flags.durationMs('duration');
    const intervalMs = flags.durationMs('interval');
    if (intervalMs <= 0 || durationMs < intervalMs)
      throw new UsageError('-interval must be greater than zero and no longer than -duration');
    const seconds = Math.floor(context.clock.nowMs() / 1_000);
    const path = resolve(context.cwd, flags.text('output') || `consul-debug-${seconds}`);
    const isArchive = flags.bool('archive');
    print(
      `Starting debugger and capturing static information...\n${[
        `      Interval: '${flags.text('interval')}'`,
        `      Duration: '${flags.text('duration')}'`,
        `        Output: '${path}${isArchive ? '.tar.gz' : ''}'`,
        `       Capture: '${wanted.join(', ')}'`,
      ].join('\n')}`,
    );
    makeDirectory(dirname(path), 0o700);
    makeDirectory(path, 0o700);
    const failed = await new Watcher(call, path).run(wanted, { durationMs, intervalMs });
    if (isArchive) {
      const archive = { path: `${path}.tar.gz`, root: basename(path), nowMs: context.clock.nowMs() };
      await attempting('Error creating archive', writeTarGz(path, archive));
      await rm(path, { recursive: true, force: true });
    }
    print(`Saved debug ${isArchive ? `archive: ${path}.tar.gz` : `directory: ${path}`}`);
    for (const each of failed) context.ui.error(each);
    return failed.length > 0 ? 1 : 0;
  },
});

function wantedOf(flags: Flags<'capture'>): readonly string[] {
  const given = flags.list('capture').map((each) => (each === 'cluster' ? 'members' : each));
  if (given.includes('pprof'))
    throw new UsageError('pprof is not supported. Use "serai operator debug" to capture Node.js profiles');
  const unknown = given.find((each) => !captures.includes(each));
  if (unknown !== undefined)
    throw new UsageError(`-capture ${unknown}: expected one of ${captures.join(', ')}`);
  return given.length > 0 ? given : captures;
}

class Watcher {
  readonly #call: ConsulCall;
  readonly #directory: string;
  readonly #redactor: Redactor;
  readonly #failed: string[] = [];

  constructor(call: ConsulCall, directory: string) {
    this.#call = call;
    this.#directory = directory;
    const { flags, context } = call;
    this.#redactor = new Redactor([flags.text('token'), ...environmentSecrets(context.env)]);
  }

  /** Runs the captures and returns a message for each one that failed. */
  async run(
    wanted: readonly string[],
    { durationMs, intervalMs }: { readonly durationMs: number; readonly intervalMs: number },
  ): Promise<readonly string[]> {
    const { clock, signal } = this.#call.context;
    for (const [name, path] of Object.entries(once))
      if (wanted.includes(name)) await this.#save(`${name}.json`, path);
    const over = new AbortController();
    await Promise.all([
      wanted.includes('logs') ? this.#follow(over.signal) : undefined,
      wanted.includes('metrics') ? this.#metrics(intervalMs, over.signal) : undefined,
      // On an interrupt, keep what has been captured so far.
      clock
        .sleep(durationMs, signal)
        .catch(() => {})
        .finally(() => over.abort()),
    ]);
    return this.#failed;
  }

  async #metrics(intervalMs: number, ended: AbortSignal): Promise<void> {
    const { clock } = this.#call.context;
    for (let round = 1; !ended.aborted; round++) {
      await this.#save(`metrics-${round}.json`, 'agent/metrics');
      await clock.sleep(intervalMs, ended).catch(() => {});
    }
  }

  async #save(file: string, path: string): Promise<void> {
    await this.#noting(file, async () => {
      const answer = JSON.stringify(await this.#call.api.get(path), null, 2);
      await writeFile(join(this.#directory, file), `${this.#redactor.text(answer)}\n`, { mode: 0o600 });
    });
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const file = await open(join(this.#directory, 'consul.log'), 'wx', 0o600);
    let written = 0;
    await this.#noting(
      'consul.log',
      async () => {
        const answer = await this.#call.api.send('GET', 'agent/monitor', {
          query: { loglevel: 'DEBUG' },
          signal,
        });
        for await (const piece of answer.textChunks()) {
          const clean = this.#redactor.text(piece);
          written += clean.length;
          if (written > maxLogBytes) return answer.close();
          await file.write(clean);
        }
      },
      signal,
    );
    await file.close();
  }

  async #noting(file: string, work: () => Promise<void>, over?: AbortSignal): Promise<void> {
    try {
      await work();
    } catch (error) {
      // The log stream is aborted when the duration ends, which is not a failure.
      if (!isCanceled(error) && !over?.aborted)
        this.#failed.push(`Could not capture ${file}: ${(error as Error).message}`);
    }
  }
}
