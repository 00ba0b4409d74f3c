// SPDX-License-Identifier: MPL-2.0
// The agent's access to one socket keeper (native/keeper.c) through the files in its directory.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, existsSync, openSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Clock, installPaths, makeDirectory, writeFileAtomic } from '#base';
import { moveToTaskUnit } from '../system/task-unit.ts';
import {
  agentGrantName,
  encodeAgentGrant,
  encodeSocketGrant,
  keeperFiles,
  type SocketGrant,
  socketGrantName,
} from './protocol.ts';
import { removeSharedMemory } from './shared-memory.ts';

/** Timeout in milliseconds for a socket keeper to start or exit. */
const keeperTimeoutMs = 10_000;
const pollMs = 10;
const keeperPath = (): string => join(installPaths.native, 'prebuilt', `serai-keeper-${process.arch}`);

/**
 * Whether this installation has the socket keeper, a native helper that holds the sockets of proxy processes so that
 * they keep serving while the agent is down. It exists for Linux on x86_64 and aarch64.
 */
export const hasSocketKeeper = (): boolean => process.platform === 'linux' && existsSync(keeperPath());

/**
 * The directory through which the agent controls one socket keeper, the native helper that runs a proxy worker
 * independently of the agent. It holds the worker's command and configuration, and the sockets that it may open.
 */
export class KeeperDirectory {
  readonly path: string;
  readonly #clock: Clock;

  constructor(path: string, clock: Clock) {
    this.path = path;
    this.#clock = clock;
  }

  /** Sends a command (see keeper.c), or nothing for ''. Returns whether a keeper runs: only then has the FIFO a reader. */
  send(command: '' | 's' | 'r' | 'q'): boolean {
    let fd: number | undefined;
    try {
      fd = openSync(join(this.path, keeperFiles.control), constants.O_WRONLY | constants.O_NONBLOCK);
      if (command !== '') writeSync(fd, command);
      return true;
    } catch (error) {
      if (['ENXIO', 'ENOENT', 'EPIPE'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
      throw error;
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }

  /** Replaces the set of sockets that the keeper may open, and makes it close the listeners that are not among them. */
  async grant(grants: readonly SocketGrant[]): Promise<void> {
    const directory = join(this.path, keeperFiles.sockets);
    makeDirectory(directory, 0o700);
    const wanted = new Map(grants.map((grant) => [socketGrantName(grant), encodeSocketGrant(grant)]));
    wanted.set(agentGrantName, encodeAgentGrant());
    const revoked = readdirSync(directory).filter((name) => !wanted.delete(name));
    for (const name of revoked) rmSync(join(directory, name), { force: true });
    if (revoked.length > 0) this.send('s');
    for (const [name, content] of wanted) await this.write(join(keeperFiles.sockets, name), content);
  }

  /** Nothing is synced: a keeper does not outlive its machine, and `clear` precedes the start of the next one. */
  async write(name: string, content: string | Buffer): Promise<void> {
    await writeFileAtomic(join(this.path, name), content, { durable: false });
  }

  /** Returns a file's content, or '' if it is missing. */
  async read(name: string): Promise<string> {
    return await readFile(join(this.path, name), 'utf8').catch(() => '');
  }

  /** Removes what an earlier keeper was given, which includes private keys. */
  clear(): void {
    for (const name of [keeperFiles.sharedMemory, keeperFiles.configKeyId])
      removeSharedMemory(join(this.path, name));
    for (const name of [keeperFiles.sockets, keeperFiles.config, keeperFiles.command])
      rmSync(join(this.path, name), { recursive: true, force: true });
  }

  async start(name: string): Promise<void> {
    const child = spawn(keeperPath(), [name], {
      argv0: 'serai-keeper',
      cwd: this.path,
      env: {},
      detached: true,
      stdio: 'ignore',
    });
    child.unref();
    await once(child, 'spawn');
    moveToTaskUnit(child.pid ?? 0);
    await this.#until(true);
  }

  async quit(): Promise<void> {
    if (this.send('q')) await this.#until(false);
  }

  /** Returns the end of the latest workers' output. */
  async output(): Promise<string> {
    const names = [`${keeperFiles.log}.1`, keeperFiles.log];
    const texts = await Promise.all(names.map((name) => this.read(name)));
    return texts.join('').trim().slice(-1_000);
  }

  async #until(isRunning: boolean): Promise<void> {
    for (let waitedMs = 0; this.send('') !== isRunning; waitedMs += pollMs) {
      if (waitedMs > keeperTimeoutMs)
        throw new AppError(
          'timeout',
          `the socket keeper in ${this.path} did not ${isRunning ? 'start' : 'exit'}`,
        );
      await this.#clock.sleep(pollMs);
    }
  }
}
