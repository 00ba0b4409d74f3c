// SPDX-License-Identifier: MPL-2.0
// A machine is a set of Linux namespaces (network, PID, mount) that lives exactly as long as one holder process. When
// that process exits, even because the test was killed, the kernel kills all of the machine's processes and removes its
// interfaces and mounts. The namespaces are unnamed, so nothing is left behind.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { globSync, mkdirSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';

const tools = ['setpriv', 'unshare', 'nsenter', 'ip', 'sleep'];

/** Returns why machines can't be created here, or undefined if they can. */
export function whyNoMachines(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs Linux and root';
  try {
    for (const tool of tools) execFileSync(tool, ['--version'], { stdio: 'ignore' });
  } catch (error) {
    // `ip` accepts only -V and fails on --version, so only ENOENT means that a tool is missing.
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

/** Returns the reason to skip a test if machines can't be created, or false. In CI, it throws instead of skipping. */
export function skipWithoutMachines(): string | false {
  const reason = whyNoMachines();
  if (reason === undefined) return false;
  if (process.env['CI'] === 'true') throw new Error(`tests with several machines can't run here: ${reason}`);
  return reason;
}

const script = [
  'ip link set lo up',
  // Group networks keep their state here. It must be discarded with the machine.
  'for d in /run/netns /var/lib/cni; do mkdir -p "$d" && mount -t tmpfs serai-machine "$d" || exit; done',
  // Create task cgroups below the test's own, so that tasks that outlive a killed test can be found.
  'for d in /sys/fs/cgroup/unified /sys/fs/cgroup; do',
  '  if [ -e "$d/cgroup.controllers" ] && [ -n "$1" ]; then mount --bind "$1" "$d"; break; fi',
  'done',
  'echo up',
  // Reap orphaned processes, as PID 1 must.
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

  /** Boots a machine. `cgroup` is the directory to use as its cgroup root, or '' for the real root. */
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

  /**
   * Returns the prefix that runs a command on this machine. With `only`, it enters just the network namespace and
   * remains one of the test's processes.
   */
  enter(only?: 'network'): readonly string[] {
    const spaces = only === 'network' ? ['--net'] : ['--net', '--pid', '--mount'];
    return ['setpriv', '--pdeathsig', 'KILL', 'nsenter', '--target', String(this.#pid), ...spaces, '--'];
  }

  ip(line: string): string {
    const [command = '', ...args] = [...this.enter('network'), 'ip', ...line.split(' ')];
    return execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
  }

  /** Powers the machine off: all of its processes are killed at once, without warning. */
  async off(): Promise<void> {
    if (!this.alive) return;
    const ended = new Promise((resolve) => this.#holder.once('exit', resolve));
    const cgroups = taskCgroups(this);
    this.#holder.kill('SIGKILL');
    await ended;
    await eventually(`machine ${this.name} is off`, waitTimeoutMs, () =>
      isAlive(this.#pid) ? undefined : true,
    );
    // Cgroups outlive namespaces. A task that was just ending has removed its own.
    await Promise.allSettled(cgroups.map((path) => rmdir(path)));
  }
}

/** Returns the cgroup directories, in all hierarchies, of a machine's tasks. */
function taskCgroups(machine: Machine): string[] {
  // The machine's own /proc lists exactly its processes. grep skips those that exit meanwhile.
  const listing = "grep -hos 'serai.slice/task-[^/]*' /proc/[0-9]*/cgroup";
  const [command = '', ...args] = [...machine.enter(), 'sh', '-c', listing];
  const names = new Set(spawnSync(command, args, { encoding: 'utf8' }).stdout.match(/.+/g));
  return [...names].flatMap((name) => globSync(`/sys/fs/cgroup/{,*/}${name}`));
}

/** A network switch that connects machines. A link can be cut silently: interfaces stay up, but packets are dropped. */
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
    // The kernel removes the interfaces of a powered-off machine with a delay.
    try {
      this.machine.ip(`link del ${port}`);
    } catch (error) {
      if (this.machine.ip('-br link').includes(`${port}@`)) throw error;
    }
    this.machine.ip(`link add ${port} type veth peer name eth0 netns ${machine.pid}`);
    // Keep the MAC address across reboots, so that the other machines' ARP caches stay valid.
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

/**
 * Drops the packets that `from` sends to `to`. The other direction keeps working. Returns a function that restores the
 * link.
 */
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

/** Creates a cgroup that can be removed with all its descendants. Returns undefined without cgroup v2. */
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
