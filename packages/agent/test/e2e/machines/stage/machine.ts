// SPDX-License-Identifier: MPL-2.0
// A machine is a set of Linux namespaces (network, processes, mounts) that live exactly as long as one process of ours.
// When that process ends, also because the test was killed, the kernel ends every process of the machine and removes
// its interfaces and mounts: nothing has a name that could be left behind.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';

const tools = ['setpriv', 'unshare', 'nsenter', 'ip', 'sleep'];

/** Why machines can't be made here; undefined: they can. */
export function whyNoMachines(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs Linux and root';
  try {
    for (const tool of tools) execFileSync(tool, ['--version'], { stdio: 'ignore' });
  } catch (error) {
    // `ip` knows only -V, and says so with a failure; what does not exist can't be started.
    const { code, path } = error as { code?: string; path?: string };
    if (code === 'ENOENT') return `needs the program ${path}`;
  }
  try {
    execFileSync('unshare', ['--net', '--pid', '--mount', '--fork', '--mount-proc', 'true'], {
      stdio: 'ignore',
    });
    execFileSync('unshare', ['--net', 'ip', 'link', 'add', 'b0', 'type', 'bridge'], { stdio: 'ignore' });
  } catch {
    return 'may not make namespaces and bridges';
  }
  return undefined;
}

/** Whether a missing machine is a reason to skip: where tests must run it is a failure. */
export function skipWithoutMachines(): string | false {
  const reason = whyNoMachines();
  if (reason === undefined) return false;
  if (process.env['CI'] === 'true') throw new Error(`tests with several machines can't run here: ${reason}`);
  return reason;
}

const script = [
  'ip link set lo up',
  // Tasks that outlive a killed test must be found: their cgroups are made below one of ours.
  'for d in /sys/fs/cgroup/unified /sys/fs/cgroup; do',
  '  if [ -e "$d/cgroup.controllers" ] && [ -n "$1" ]; then mount --bind "$1" "$d"; break; fi',
  'done',
  'echo up',
  // Adopts what loses its parent, as the first process of a machine must.
  'while :; do sleep 3600 & wait; done',
].join('\n');

export class Machine {
  readonly name: string;
  readonly #holder: ChildProcess;
  readonly #pid: number;

  private constructor(name: string, holder: ChildProcess, pid: number) {
    this.name = name;
    this.#holder = holder;
    this.#pid = pid;
  }

  /** `cgroup`: directory that stands for the root of the machine's cgroups; '': the real one. */
  static async boot(name: string, cgroup = ''): Promise<Machine> {
    const holder = spawn(
      'setpriv',
      [
        ...['--pdeathsig', 'KILL', 'unshare', '--net', '--pid', '--mount', '--fork', '--kill-child=KILL'],
        ...['--mount-proc', '/bin/sh', '-c', script, name, cgroup],
      ],
      { stdio: ['ignore', 'pipe', 'inherit'] },
    );
    let said = '';
    holder.stdout?.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    const pid = await eventually(`machine ${name} is up`, waitTimeoutMs, () =>
      said.includes('up') ? childrenOf(holder.pid ?? 0)[0] : undefined,
    );
    return new Machine(name, holder, pid);
  }

  get pid(): number {
    return this.#pid;
  }
  get alive(): boolean {
    return this.#holder.exitCode === null && this.#holder.signalCode === null;
  }

  /** Words before a command that let it run in here; `only` the network: its process stays one of the test's. */
  enter(only?: 'network'): readonly string[] {
    const spaces = only === 'network' ? ['--net'] : ['--net', '--pid', '--mount'];
    return ['setpriv', '--pdeathsig', 'KILL', 'nsenter', '--target', String(this.#pid), ...spaces, '--'];
  }

  ip(line: string): string {
    const [command = '', ...args] = [...this.enter('network'), 'ip', ...line.split(' ')];
    return execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
  }

  /** Power off: every process ends in the same moment, without a word to anybody. */
  async off(): Promise<void> {
    if (!this.alive) return;
    const ended = new Promise((resolve) => this.#holder.once('exit', resolve));
    this.#holder.kill('SIGKILL');
    await ended;
    await eventually(`machine ${this.name} is off`, waitTimeoutMs, () =>
      isAlive(this.#pid) ? undefined : true,
    );
  }
}

/** Connects machines. A cable can be pulled so that nobody is told: interfaces stay up, packets are lost. */
export class Switch {
  readonly machine: Machine;

  private constructor(machine: Machine) {
    this.machine = machine;
  }

  static async boot(): Promise<Switch> {
    const machine = await Machine.boot('switch');
    machine.ip('link add br0 type bridge');
    machine.ip('addr add 10.77.0.254/24 dev br0');
    machine.ip('link set br0 up');
    return new Switch(machine);
  }

  connect(machine: Machine, address: string): void {
    const port = this.#port(address);
    // The kernel takes its time to remove the interfaces of a machine that is off.
    try {
      this.machine.ip(`link del ${port}`);
    } catch (error) {
      if (this.machine.ip('-br link').includes(`${port}@`)) throw error;
    }
    this.machine.ip(`link add ${port} type veth peer name eth0 netns ${machine.pid}`);
    // The same after a reboot, so that nobody has to learn another.
    machine.ip(`link set eth0 address 02:00:00:00:00:${String(address.split('.').at(-1)).padStart(2, '0')}`);
    this.machine.ip(`link set ${port} master br0 up`);
    machine.ip(`addr add ${address}/24 dev eth0`);
    machine.ip('link set eth0 up');
    machine.ip('route add default dev eth0');
  }

  pull(address: string): void {
    this.machine.ip(`link set ${this.#port(address)} nomaster`);
  }
  plug(address: string): void {
    this.machine.ip(`link set ${this.#port(address)} master br0`);
  }

  #port(address: string): string {
    return `p${address.split('.').at(-1)}`;
  }
}

/** What `from` sends to `to` is lost from now on; the other way works. Returns what makes it well again. */
export function loseTowards(from: Machine, to: string): () => void {
  from.ip(`neigh replace ${to} lladdr 02:00:00:00:00:99 nud permanent dev eth0`);
  return () => void from.ip(`neigh del ${to} dev eth0`);
}

export function childrenOf(pid: number): number[] {
  try {
    const text = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
    return text
      .split(' ')
      .filter((each) => each !== '')
      .map(Number);
  } catch {
    return [];
  }
}

export function isAlive(pid: number): boolean {
  try {
    return !/^State:\s+[ZX]/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

/** A cgroup of our own, to be removed with all below it; undefined where there are none of version 2. */
export function makeCgroup(name: string): { path: string; remove: () => void } | undefined {
  const root = ['/sys/fs/cgroup/unified', '/sys/fs/cgroup'].find((path) => has(path, 'cgroup.controllers'));
  if (root === undefined) return undefined;
  const path = join(root, name);
  try {
    mkdirSync(path);
  } catch {
    return undefined;
  }
  return { path, remove: () => removeTree(path) };
}

function has(path: string, file: string): boolean {
  try {
    return readdirSync(path).includes(file);
  } catch {
    return false;
  }
}

function removeTree(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeTree(join(path, entry.name));
  rmdirSync(path);
}
