// SPDX-License-Identifier: MPL-2.0
// A Docker daemon for one test file. The file runs again inside its own namespaces (the sandbox), where it starts the
// daemon. However the file exits, the kernel removes the daemon, containers and mounts with it.

import assert from 'node:assert/strict';
import {
  type ExecFileSyncOptionsWithStringEncoding,
  execFileSync,
  spawn,
  spawnSync,
} from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '#base';
import { hasCurrentDocker, installCurrentDocker } from './current-docker.ts';

const boxVariable = 'SERAI_DOCKER_BOX';
/** Timeout in milliseconds. It is long enough that only a hang reaches it. */
const waitTimeoutMs = 120_000;
const programs = ['busybox', 'unshare', 'setpriv', 'tar'];

/** The directory for all data of this run's daemon. Undefined outside the sandbox. */
const home = process.env[boxVariable];

/** SERAI_DOCKER_STORE=containerd runs a test file with a current Docker instead of the host's. */
const wantsContainerd = (): boolean => process.env['SERAI_DOCKER_STORE'] === 'containerd';

/**
 * Mounts a private tmpfs and returns its path. It is in memory because a container engine waits for the disk at each
 * step.
 */
export function boxHome(): string {
  if (home === undefined) throw new Error('only inside of the box');
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  execFileSync('mount', ['-t', 'tmpfs', 'serai-docker', home]);
  return home;
}

/** Returns true inside the sandbox. Outside, runs the file in the sandbox and exits with it. */
export function isInDockerBox(file: string, engine: readonly string[] = ['dockerd']): boolean {
  if (home !== undefined) return true;
  const missing =
    process.getuid?.() === 0 ? [...programs, ...engine].filter((name) => !isThere(name)) : ['root'];
  if (wantsContainerd() && !hasCurrentDocker) missing.push('Docker with the containerd store');
  if (missing.length > 0) {
    if (process.env['CI'] === 'true')
      throw new Error(`tests with Docker can't run here: no ${missing.join(', ')}`);
    test(`${basename(file)}: with a Docker daemon`, { skip: `needs ${missing.join(', ')}` }, () => {});
    return false;
  }
  const directory = mkdtempSync(join(tmpdir(), 'serai-docker-'));
  const spaces = ['--mount', '--net', '--pid', '--fork', '--mount-proc', '--kill-child=KILL'];
  const result = spawnSync(
    'setpriv',
    ['--pdeathsig', 'KILL', 'unshare', ...spaces, process.execPath, ...process.execArgv, file],
    { stdio: 'inherit', env: { ...process.env, [boxVariable]: directory } },
  );
  removeCgroups(basename(directory));
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  process.exitCode = result.status ?? 1;
  return false;
}

function isThere(name: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${name}`]).status === 0;
}

/** Removes a cgroup and its descendants from every hierarchy. Cgroups that have processes remain. */
export function removeCgroups(name: string): void {
  for (const tree of ['', ...readdirSync('/sys/fs/cgroup')]) removeTree(join('/sys/fs/cgroup', tree, name));
}

function removeTree(path: string): void {
  if (!existsSync(path)) return;
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeTree(join(path, entry.name));
  try {
    rmdirSync(path);
  } catch {
    // The kernel has not released the cgroup yet.
  }
}

export class DockerDaemon {
  readonly socket: string;
  /** The directory of the daemon's own files. */
  readonly #home: string;
  #storeFlags: readonly string[] = [];
  #stop: (() => Promise<void>) | undefined;

  private constructor(directory: string) {
    this.#home = directory;
    this.socket = join(directory, 'docker.sock');
  }

  get endpoint(): string {
    return `unix://${this.socket}`;
  }

  /** Starts a daemon with the image `serai/test:1`, which has a shell and the usual utilities. */
  static async start(): Promise<DockerDaemon> {
    const daemon = new DockerDaemon(boxHome());
    if (wantsContainerd()) {
      const { bin, env, flags } = installCurrentDocker(daemon.userHome);
      const DOCKER_CONFIG = join(daemon.userHome, '.docker');
      Object.assign(process.env, env, { PATH: `${bin}:${process.env['PATH']}`, DOCKER_CONFIG });
      daemon.#storeFlags = flags;
    }
    await daemon.run();
    if (wantsContainerd()) assert.match(daemon.docker('info', '--format={{.DriverStatus}}'), /containerd/);
    const root = daemon.imageRoot;
    if (!existsSync(root)) {
      makeRoot(root);
      daemon.import(root, 'serai/test:1');
    }
    return daemon;
  }

  /** Starts a second daemon with the same store and image, which stands for a developer's machine. */
  async startBuilder(): Promise<DockerDaemon> {
    const builder = new DockerDaemon(this.directory('builder'));
    mkdirSync(builder.#home);
    // Without a bridge of its own, it would delete the first daemon's.
    execFileSync('ip', ['link', 'add', 'builder0', 'type', 'bridge']);
    execFileSync('ip', ['address', 'add', '10.78.0.1/24', 'dev', 'builder0']);
    builder.#storeFlags = [...this.#storeFlags, '--bridge=builder0'];
    await builder.run();
    builder.import(this.imageRoot, 'serai/test:1');
    return builder;
  }

  /** The home directory for commands that use this daemon. */
  get userHome(): string {
    return this.directory('work');
  }

  /** The root directory of the image `serai/test:1`. */
  get imageRoot(): string {
    return this.directory('image');
  }

  /** Returns a path that is removed with the sandbox. */
  directory(name: string): string {
    return join(home ?? '', name);
  }

  /** Starts the daemon, or restarts it after `stop`. */
  async run(): Promise<void> {
    const at = this.#home;
    const log = openSync(join(at, 'dockerd.log'), 'a');
    const flags = {
      'data-root': join(at, 'data'),
      'exec-root': join(at, 'exec'),
      pidfile: join(at, 'pid'),
      host: this.endpoint,
      'cgroup-parent': `/${basename(home ?? '')}`,
      iptables: 'false',
      ip6tables: 'false',
      'ip-masq': 'false',
      'ip-forward': 'false',
      'live-restore': 'true',
    };
    const child = spawn(
      'dockerd',
      [...Object.entries(flags).map(([name, value]) => `--${name}=${value}`), ...this.#storeFlags],
      // containerd writes a file for each exec there, which stays if the box ends meanwhile.
      { stdio: ['ignore', log, log], env: { ...process.env, XDG_RUNTIME_DIR: home } },
    );
    closeSync(log);
    child.unref();
    const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    this.#stop = async () => {
      child.ref();
      child.kill('SIGTERM');
      await ended;
    };
    await this.#untilUp(() => child.exitCode !== null);
  }

  /** Stops the daemon. Containers keep running because of `live-restore`. */
  async stop(): Promise<void> {
    await this.#stop?.();
    this.#stop = undefined;
  }

  /**
   * Simulates a power loss: all processes die, data held only in memory is lost, and the kernel reports a new boot. The
   * on-disk state of the daemon and containers is unchanged.
   */
  async reboot(): Promise<void> {
    // As the sandbox's PID 1, this kills the other processes inside it and none outside.
    assert.equal(process.pid, 1);
    process.kill(-1, 'SIGKILL');
    this.#stop = undefined;
    const at = home ?? '';
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
    const points = mounts.map((line) => line.split(' ')[4] ?? '');
    for (const point of points.toReversed())
      if (point.startsWith(`${at}/`) || point.startsWith('/run/netns/')) spawnSync('umount', ['-l', point]);
    for (const name of ['exec', 'docker.sock', 'pid'])
      rmSync(join(at, name), { recursive: true, force: true });
    for (const name of readdirSync('/run/netns')) rmSync(join('/run/netns', name));
    for (const name of ['nomad', 'docker0']) spawnSync('ip', ['link', 'delete', name]);
    for (const table of ['filter', 'nat'])
      for (const what of ['-F', '-X']) spawnSync('iptables', ['-t', table, what]);
    const bootId = join(at, 'boot-id');
    writeFileSync(bootId, `${randomUUID()}\n`);
    execFileSync('mount', ['--bind', bootId, '/proc/sys/kernel/random/boot_id']);
    await this.run();
  }

  /** Creates an image from a directory. @param command the default command of its containers */
  import(root: string, name: string, command: readonly string[] = []): void {
    const change = command.length > 0 ? `--change 'CMD ${JSON.stringify(command)}'` : '';
    const tar = `tar -C '${root}' -c . | docker -H ${this.endpoint} import ${change} - ${name}`;
    execFileSync('sh', ['-c', tar], { stdio: ['ignore', 'ignore', 'inherit'] });
  }

  docker(...args: readonly string[]): string {
    const options: ExecFileSyncOptionsWithStringEncoding = {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
    };
    return execFileSync('docker', ['-H', this.endpoint, ...args], options).trim();
  }

  async #untilUp(hasEnded: () => boolean): Promise<void> {
    const deadline = systemClock.monotonicMs() + waitTimeoutMs;
    while (!(await this.#answers())) {
      if (hasEnded() || systemClock.monotonicMs() > deadline)
        throw new Error(
          `dockerd does not start: ${readFileSync(join(this.#home, 'dockerd.log'), 'utf8').slice(-2000)}`,
        );
      await systemClock.sleep(20);
    }
  }

  #answers(): Promise<boolean> {
    return new Promise((resolve) => {
      const ping = request({ socketPath: this.socket, path: '/_ping', agent: false }, (response) => {
        response.resume();
        resolve(response.statusCode === 200);
      });
      ping.on('error', () => resolve(false));
      ping.end();
    });
  }
}

export function makeRoot(root: string): void {
  for (const directory of ['bin', 'etc', 'tmp']) mkdirSync(join(root, directory), { recursive: true });
  copyFileSync('/bin/busybox', join(root, 'bin/busybox'));
  for (const name of [
    'sh',
    'sleep',
    'cat',
    'echo',
    'ls',
    'printf',
    'id',
    'env',
    'nc',
    'stty',
    'tty',
    'kill',
    'head',
    'touch',
    'grep',
  ])
    symlinkSync('busybox', join(root, 'bin', name));
}
