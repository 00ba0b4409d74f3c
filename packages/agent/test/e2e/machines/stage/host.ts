// SPDX-License-Identifier: MPL-2.0
// A machine that can be switched off and on, and the agent on it.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Result, Running, type RunOptions, runProgram } from '../../stage/program.ts';
import { rpc } from './configuration.ts';
import { childrenOf, loseTowards, Machine, type Switch } from './machine.ts';
import { SmallDisk } from './small-disk.ts';
import type { FailingFlushes, WrongClock } from './spoiled.ts';

/** What the machines of a cluster have in common. */
export interface Surroundings {
  readonly directory: string;
  readonly net: Switch;
  readonly cgroup: string;
  /** Ends it with the cluster. */
  own(running: Running): Running;
}

export interface HostSetup {
  readonly name: string;
  readonly address: string;
  readonly config: string;
  readonly hasSmallDisk?: boolean;
  /** connections have the timings that they have by default */
  readonly isPatient?: boolean;
  /** its certificates are those of the region's own CA, in this directory below its data */
  readonly pki?: string | undefined;
  readonly clock?: WrongClock | undefined;
  readonly flushes?: FailingFlushes | undefined;
  readonly program?: string | undefined;
}

/** The disk stays. */
export class Host {
  readonly name: string;
  readonly address: string;
  /** where its data is, when that is to be filled */
  readonly disk: SmallDisk | undefined;
  /** where they can be spoiled */
  readonly clock: WrongClock | undefined;
  readonly flushes: FailingFlushes | undefined;
  /** the `serai` of its next start, and of its commands; undefined: that of this checkout */
  program: string | undefined;
  readonly #cluster: Surroundings;
  readonly #config: string;
  readonly #pki: string | undefined;
  #machine: Machine | undefined;
  #agent: Running | undefined;

  constructor(cluster: Surroundings, of: HostSetup) {
    this.name = of.name;
    this.address = of.address;
    this.clock = of.clock;
    this.flushes = of.flushes;
    this.program = of.program;
    this.#cluster = cluster;
    const data = this.#data;
    this.#pki = of.pki === undefined ? undefined : join(data, of.pki);
    mkdirSync(data, { mode: 0o755 });
    if (of.hasSmallDisk) this.disk = new SmallDisk({ image: `${data}.disk`, place: data });
    const lines = [`name = "${this.name}"`, `bind_addr = "${this.address}"`, `data_dir = "${data}"`];
    this.#config = join(cluster.directory, `${this.name}.hcl`);
    writeFileSync(this.#config, `${[...lines, of.isPatient ? '' : rpc, of.config].join('\n')}\n`);
  }

  /** Further configuration; it counts from the next start or reload. */
  configure(hcl: string): void {
    appendFileSync(this.#config, `${hcl}\n`);
  }

  get #data(): string {
    return join(this.#cluster.directory, this.name);
  }
  /** Sealing keys of this server, which has no small disk. */
  get sealingKeyFile(): string {
    return join(this.#data, 'server', 'pki', 'sealing.key');
  }

  get machine(): Machine {
    assert.ok(this.#machine, `${this.name} is off`);
    return this.#machine;
  }
  get isOn(): boolean {
    return this.#machine?.alive ?? false;
  }
  get agentRuns(): boolean {
    return this.isOn && (this.#agent?.alive ?? false);
  }
  get output(): string {
    return `${this.#agent?.stdout ?? ''}${this.#agent?.stderr ?? ''}`;
  }

  /** Switches the machine on, if it is off, and starts the agent. Resolves when its API answers. */
  async start(): Promise<void> {
    if (!this.isOn) {
      this.#machine = await Machine.boot(this.name, this.#cluster.cgroup);
      this.#cluster.net.connect(this.#machine, this.address);
      await this.disk?.mount(this.#machine);
    }
    // Certificates may live shorter than is wise.
    const env = { SERAI_TEST_MIN_LEAF_TTL: '10s', ...this.clock?.env };
    this.#agent = new Running(['agent', '-config', this.#config], {
      ...{ env, program: this.program },
      enter: this.machine.enter(),
    });
    await this.#agent.until(/agent started!/);
  }

  /** SIGKILL for the agent alone: its tasks go on. */
  async killAgent(): Promise<void> {
    this.#signal('SIGKILL');
    await this.#agent?.ended;
  }
  /** Its agent starts it again. */
  killEtcd(): void {
    const [command = '', ...words] = this.machine.enter();
    execFileSync(command, [...words, '/bin/sh', '-c', 'pids=$(pidof etcd) && kill -KILL $pids || true']);
  }
  /** To every process of the machine. */
  signalAll(signal: 'STOP' | 'CONT'): void {
    const [command = '', ...words] = this.machine.enter();
    execFileSync(command, [...words, '/bin/sh', '-c', `kill -${signal} -1`]);
    // The process that brought the agent onto the machine has stopped with it, and must reap it one day.
    if (signal === 'CONT') process.kill(this.#agent?.pid ?? 0, 'SIGCONT');
  }
  /** As a service manager stops it. */
  async stopAgent(): Promise<Result | undefined> {
    this.#signal('SIGTERM');
    return await this.#agent?.ended;
  }
  async powerOff(): Promise<void> {
    await this.#machine?.off();
    await this.#agent?.ended;
  }
  /** All that a machine that is off had on its disk, which is not the small one. */
  loseData(): void {
    assert.ok(!this.isOn && !this.disk, `${this.name} is on, or has a disk of its own`);
    for (const name of readdirSync(this.#data)) rmSync(join(this.#data, name), { recursive: true });
  }

  /** A disk image of another machine, which may run, in the place of its own. Returns what puts its own back. */
  takeDiskOf(other: Host): () => void {
    assert.ok(!this.isOn && !this.disk, `${this.name} is on, or has a disk of its own`);
    const own = `${this.#data}.own`;
    renameSync(this.#data, own);
    for (let triesLeft = 5; ; triesLeft--) {
      try {
        execFileSync('cp', ['-a', other.#data, this.#data], { stdio: 'pipe' });
        break;
      } catch (error) {
        // A file of the one that runs was renamed between being listed and being read.
        if (triesLeft === 0) throw error;
        rmSync(this.#data, { recursive: true, force: true });
      }
    }
    return () => {
      rmSync(this.#data, { recursive: true });
      renameSync(own, this.#data);
    };
  }

  /** Packets are lost, both ways. */
  cut(): void {
    this.#cluster.net.pull(this.address);
  }
  heal(): void {
    this.#cluster.net.plug(this.address);
  }
  /** Only what this host sends to the other is lost. */
  loseTowards(other: Host): () => void {
    return loseTowards(this.machine, other.address);
  }

  serai(line: string | readonly string[], options: Partial<RunOptions> = {}): Promise<Result> {
    return runProgram(args(line), this.#run(options));
  }
  async ok(line: string | readonly string[], options: Partial<RunOptions> = {}): Promise<string> {
    const result = await this.serai(line, options);
    assert.equal(result.code, 0, `serai ${String(line)}:\n${result.stdout}${result.stderr}`);
    return result.stdout;
  }
  follow(line: string | readonly string[]): Running {
    return this.#cluster.own(new Running(args(line), this.#run({})));
  }

  #run(options: Partial<RunOptions>): RunOptions {
    return {
      cwd: this.#cluster.directory,
      enter: this.machine.enter('network'),
      program: this.program,
      ...options,
      env: { ...this.#access, ...options.env },
    };
  }

  /** For commands: with the agent's own certificate, where it has one. */
  get #access(): Record<string, string> {
    const pki = this.#pki;
    if (pki === undefined) return { NOMAD_ADDR: `http://${this.address}:4646` };
    return {
      NOMAD_ADDR: `https://${this.address}:4646`,
      NOMAD_CACERT: join(pki, 'ca.pem'),
      NOMAD_CLIENT_CERT: join(pki, 'certificate.pem'),
      NOMAD_CLIENT_KEY: join(pki, 'key.pem'),
    };
  }

  /** The agent is the child of the program that brought it onto the machine. */
  #signal(signal: NodeJS.Signals): void {
    for (const pid of childrenOf(this.#agent?.pid ?? 0)) process.kill(pid, signal);
  }
}

function args(line: string | readonly string[]): readonly string[] {
  return typeof line === 'string' ? line.split(' ') : line;
}
