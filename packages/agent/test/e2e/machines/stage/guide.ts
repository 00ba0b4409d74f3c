// SPDX-License-Identifier: MPL-2.0
// A machine for following a guide. It runs the guide's commands in a shell, in one directory and with Serai as `nomad`,
// and its agents on the guide's ports.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { unmountBelow } from '../../stage/mounts.ts';
import { endProcessesOf } from '../../stage/processes.ts';
import { type Result, Running, root, runProgram, waitTimeoutMs } from '../../stage/program.ts';
import { childrenOf, Machine } from './machine.ts';

/** Timeout for one of a guide's commands, in milliseconds. Generating RSA keys is slow. */
const lineMs = waitTimeoutMs;

export class GuideMachine {
  readonly directory: string;
  readonly #machine: Machine;
  readonly #agents: Running[] = [];

  private constructor(machine: Machine, directory: string) {
    this.#machine = machine;
    this.directory = directory;
  }

  static async boot(t: TestContext): Promise<GuideMachine> {
    const machine = await Machine.boot('guide');
    const directory = mkdtempSync(join(tmpdir(), 'serai-guide-'));
    const guide = new GuideMachine(machine, directory);
    t.after(() => guide.#off());
    // Agents need a non-loopback address to advertise.
    machine.ip('link add eth0 type bridge');
    machine.ip('addr add 10.77.1.1/24 dev eth0');
    machine.ip('link set eth0 up');
    machine.ip('route add default dev eth0');
    mkdirSync(join(directory, 'bin'));
    symlinkSync(`${root}serai`, join(directory, 'bin/nomad'));
    return guide;
  }

  path(name: string): string {
    return join(this.directory, name);
  }
  file(name: string, content: string): void {
    writeFileSync(this.path(name), content);
  }
  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  /** Writes an example configuration with a different data directory. */
  config(name: string, from: string, change: (text: string) => string = (text) => text): void {
    const text = readFileSync(join(root, 'examples/tls', from), 'utf8');
    this.file(name, change(text.replaceAll('"/tmp/', `"${this.directory}/`)));
  }

  /** Runs a shell script. Pass variables that earlier commands exported in `env`. */
  shell(text: string, env: Readonly<Record<string, string>> = {}): Result {
    const [command = '', ...args] = [...this.#machine.enter('network'), '/bin/sh', '-c', text];
    const PATH = `${this.path('bin')}:${process.env['PATH'] ?? ''}`;
    const { status, stdout, stderr } = spawnSync(command, args, {
      cwd: this.directory,
      env: { PATH, HOME: this.directory, TZ: 'UTC', NOMAD_VAR_driver: 'raw_exec', ...env },
      encoding: 'utf8',
      timeout: lineMs,
    });
    return { code: status, stdout, stderr };
  }

  ok(text: string, env: Readonly<Record<string, string>> = {}): string {
    const result = this.shell(text, env);
    assert.equal(result.code, 0, `${text}:\n${result.stdout}${result.stderr}`);
    return result.stdout;
  }

  script(name: string): void {
    this.ok(`sh ${join(root, 'examples/tls', name)}`);
  }

  serai(words: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Result> {
    return runProgram(words, { cwd: this.directory, env, enter: this.#machine.enter('network') });
  }

  /** Runs `nomad agent -config <file>` in the background, as if in a separate terminal. */
  async agent(...files: readonly string[]): Promise<Running> {
    const running = new Running(['agent', ...files.flatMap((file) => ['-config', file])], {
      env: {},
      cwd: this.directory,
      // Entering the machine's mount namespace changes the working directory to its root.
      enter: [...this.#machine.enter(), 'sh', '-c', 'cd "$0" && exec "$@"', this.directory],
    });
    this.#agents.push(running);
    await running.until(/agent started!/);
    return running;
  }

  signal(agent: Running, signal: NodeJS.Signals): void {
    for (const pid of childrenOf(agent.pid)) process.kill(pid, signal);
  }

  async #off(): Promise<void> {
    await this.#machine.off();
    for (const agent of this.#agents) await agent.ended;
    await endProcessesOf(this.directory);
    unmountBelow(this.directory);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
