// SPDX-License-Identifier: MPL-2.0
// A deployer's Compose project on which advice is followed. Only flags select it, so a suggested command that lacks its
// namespace, name or file fails.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ComposeMachine } from '../stage/compose-machine.ts';
import { eventually, type RunOptions, waitTimeoutMs } from '../stage/program.ts';

/** A message that names a next step. */
export interface Advice {
  /** The source file with the message, below `src`. */
  readonly file: string;
  /** Text that is both in the source and in the output. The suggested command is the first one from there on. */
  readonly says: string;
  /** Returns the output that has the message. */
  readonly provoke: (project: AdvisedProject) => Promise<string>;
  /** Takes the step, and checks its effect. `command` is what follows `serai` in the message, if anything. */
  readonly follow: (project: AdvisedProject, command: string) => Promise<unknown>;
}

type Services = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

/** Returns a `deploy` section with which a release takes little time. */
export const deploy = (keys: object = {}, order?: string): object => ({
  ...keys,
  update_config: { monitor: '100ms', order },
});

export class AdvisedProject {
  readonly machine: ComposeMachine;
  readonly name: string;
  readonly directory: string;
  /** The `-namespace` flag. */
  readonly scope: string;
  readonly #options: Partial<RunOptions>;

  constructor(machine: ComposeMachine, name: string, deployer: Readonly<Record<string, string>>) {
    const { NOMAD_NAMESPACE, ...env } = deployer;
    this.machine = machine;
    this.name = name;
    this.directory = join(machine.directory, `advice-${name}`);
    this.scope = `-namespace=${NOMAD_NAMESPACE}`;
    this.#options = { cwd: this.directory, env, timeoutMs: waitTimeoutMs };
  }

  async check({ says, provoke, follow }: Advice): Promise<void> {
    const output = await provoke(this);
    assert.ok(output.includes(says), `no "${says}" in:\n${output}`);

    const [, command = ''] = /^.*?\bserai ([^"\n]+)/.exec(output.slice(output.indexOf(says))) ?? [];
    await follow(this, command);
  }

  file(name: string, text: string): void {
    const path = join(this.directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /** Writes the Compose file. A service is an idle BusyBox, except for the keys that it has. */
  write(own: Services, top: object = {}): this {
    const base = {
      image: 'serai/test:1',
      init: true,
      command: 'sleep 9999',
      stop_grace_period: '1s',
      deploy: deploy(),
    };
    const services = Object.fromEntries(
      Object.entries(own).map(([name, keys]) => [
        name,
        { ...base, labels: { advice: `${this.name}-${name}` }, ...keys },
      ]),
    );
    this.file('stack.yaml', JSON.stringify({ services, volumes: { data: {} }, ...top }));
    return this;
  }

  /** Runs a command that must succeed, and returns its output. */
  ok(line: string): Promise<string> {
    return this.machine.ok(line, this.#options);
  }

  /** Runs a command that must fail, and returns its output. */
  async fails(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.machine.serai(line, this.#options);
    assert.notEqual(code, 0, `serai ${line} succeeded:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  compose(line: string): Promise<string> {
    return this.ok(this.#selected(line));
  }

  composeFails(line: string): Promise<string> {
    return this.fails(this.#selected(line));
  }

  /** Each row replaces the services and volumes of the row before, so a release accepts their loss. */
  #selected(line: string): string {
    return `compose ${this.scope} -p ${this.name} -f stack.yaml ${line.replace(/^up\b/, 'up -yes')}`;
  }

  /** Asks Docker for the running containers of a service. */
  containers(service: string): string[] {
    return (
      this.machine.daemon.docker('ps', '-qf', `label=advice=${this.name}-${service}`).match(/\w+/g) ?? []
    );
  }

  /** Waits until a script, run through Docker in each of a service's containers, prints these results. */
  async sees(service: string, script: string, ...expected: string[]): Promise<void> {
    await eventually(`"${script}" in ${service}`, waitTimeoutMs, () => {
      const results = this.containers(service).map((id) =>
        this.machine.daemon.docker('exec', id, 'sh', '-c', script),
      );
      assert.deepEqual(results, expected);
      return true;
    });
  }

  /** Waits until a service's processes have `NAME=value`. Those of `docker exec` don't get the environment. */
  hasEnv(service: string, pair: string, count = 1): Promise<void> {
    const script = `cat /proc/[0-9]*/environ | busybox tr '\\0' '\\n' | grep -m1 ^${pair.split('=')[0]}=`;
    return this.sees(service, script, ...Array<string>(count).fill(pair));
  }

  /** Waits until Docker runs this many containers of a service. */
  runs(service: string, count: number): Promise<void> {
    return this.sees(service, ':', ...Array<string>(count).fill(''));
  }
}

/** The suggested command must leave a service with this many containers. */
export const leaves =
  (service: string, count: number): Advice['follow'] =>
  async (project, command) => {
    assert.notEqual(project.containers(service).length, count, 'the command has nothing to do');
    await project.ok(command);
    await project.runs(service, count);
  };

/** The suggested command must print this. */
export const prints =
  (pattern: RegExp): Advice['follow'] =>
  async (project, command) =>
    assert.match(await project.ok(command), pattern);
