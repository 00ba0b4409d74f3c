// SPDX-License-Identifier: MPL-2.0
// qemu: runs a virtual machine from a disk image. Under an agent that runs as root, QEMU itself runs in the same kind of
// sandbox as an exec task.

import { realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { AppError } from '#base';
import {
  type QemuConfig,
  qemuArgsAttribute,
  qemuEmulatorsAttribute,
  sandboxUser,
  userAttributes,
  userPolicy,
} from '#model';
import { lookUpIdentity, type UserIdentity } from '#supervisor';
import type { DriverCapabilities, StartContext, StartedTask, TaskStart } from '../contract.ts';
import type { DriverDependencies, DriverFactory } from '../driver-factory.ts';
import { containerNamespaces } from '../isolated/container-runtime.ts';
import { defaultPidsLimit } from '../isolated/isolation-config.ts';
import { explainStartFailure, Sandbox } from '../isolated/sandbox.ts';
import { SupervisedDriver, type TaskProcess } from '../supervised/supervised-driver.ts';
import { qemuArguments } from './qemu-arguments.ts';
import { emulatorVersion, findEmulator, probeKvm } from './qemu-binary.ts';
import { type QemuPlugin, readQemuConfig, readQemuPlugin } from './qemu-config.ts';
import { chownImage, findImage, pinImage, type QemuImage, sandboxedImage } from './qemu-image.ts';
import { powerDown } from './qemu-monitor.ts';
import { qemuHostMounts, withQemuOverhead } from './qemu-sandbox.ts';

const name = 'qemu';
const kvmDevice = '/dev/kvm';
/** Default guest memory in MB. */
const usualMemory = 128;

/** The task driver that runs QEMU virtual machines. */
class QemuDriver extends SupervisedDriver {
  readonly name = name;
  readonly capabilities: DriverCapabilities;
  readonly #plugin: QemuPlugin;
  /** Undefined: QEMU sees the host's files. */
  readonly #sandbox: Sandbox | undefined;
  /** Task directories by task ID, which contain the monitor sockets. */
  readonly #directories = new Map<string, string>();
  #version: { readonly path: string; readonly text: string } | undefined;
  /** Whether KVM works, by emulator. It never does with one for another architecture. */
  readonly #kvm = new Map<string, Promise<boolean>>();

  constructor(plugin: QemuPlugin, deps: DriverDependencies) {
    super({ enabled: plugin.enabled, noCgroups: false }, deps);
    this.#plugin = plugin;
    if (plugin.sandbox && process.getuid?.() === 0)
      this.#sandbox = new Sandbox({ noPivotRoot: plugin.no_pivot_root, pidsLimit: defaultPidsLimit }, deps);
    const fsIsolation = this.#sandbox ? 'chroot' : 'none';
    this.capabilities = { sendSignals: true, exec: false, fsIsolation, mounts: false, networks: true };
  }

  /** Only a root agent can switch users. */
  get defaultUser(): string {
    return process.getuid?.() === 0 ? sandboxUser : '';
  }

  parseConfig(config: Readonly<Record<string, unknown>>): QemuConfig {
    return readQemuConfig(config, this.#plugin);
  }

  protected async commandOf(config: unknown): Promise<readonly [string, ...string[]]> {
    return [await findEmulator((config as QemuConfig).emulator)];
  }

  override checkAllowed(task: TaskStart, options: { readonly withoutHostAccess: boolean }): void {
    super.checkAllowed(task, options);
    if (this.#sandbox && !containerNamespaces(task.paths.stateDir))
      throw new AppError('denied', 'QEMU was started without a sandbox; restart the task to isolate it');
  }

  override async start(task: TaskStart, context?: StartContext): Promise<StartedTask> {
    const started = await super
      .start(task, context)
      .catch((error: unknown) => explainStartFailure(error, task.paths.stateDir));
    this.#directories.set(task.id, task.paths.taskDir);
    return started;
  }

  override async recover(task: Pick<TaskStart, 'id' | 'paths'>, handle: unknown): Promise<boolean> {
    const runs = await super.recover(task, handle);
    this.#directories.set(task.id, task.paths.taskDir);
    return runs;
  }

  /** With `graceful_shutdown`, sends an ACPI power-down and gives the guest until the timeout. */
  override async stop(taskId: string, options: { signal: string; timeoutMs: number }): Promise<void> {
    const directory = this.#directories.get(taskId);
    const timeout = new AbortController();
    const timer = this.deps.clock.after(options.timeoutMs, () => timeout.abort());
    try {
      if (directory !== undefined && (await powerDown(directory, timeout.signal))) {
        await this.wait(taskId, timeout.signal);
        return;
      }
    } catch (error) {
      if (!timeout.signal.aborted) throw error;
      await super.stop(taskId, { signal: 'SIGKILL', timeoutMs: 0 });
      return;
    } finally {
      timer.cancel();
    }
    await super.stop(taskId, options);
  }

  override async destroy(taskId: string): Promise<void> {
    await super.destroy(taskId);
    this.#directories.delete(taskId);
  }

  protected override async detect(): Promise<Readonly<Record<string, string>>> {
    const path = await findEmulator('');
    if (this.#version?.path !== path) this.#version = { path, text: await emulatorVersion(path) };
    await this.#sandbox?.detect();
    const users = userPolicy(this.deps.clientOptions ?? {}, { driver: name, isSandboxed: true });
    return {
      'driver.qemu.version': this.#version.text,
      'driver.qemu.sandbox': String(this.#sandbox !== undefined),
      [qemuArgsAttribute]: this.#plugin.args_allowlist.join(',') || 'default',
      [qemuEmulatorsAttribute]: this.#plugin.emulators_allowlist.join(',') || '*',
      ...userAttributes(name, users),
    };
  }

  protected override async prepare(): Promise<void> {
    await super.prepare();
    await this.#sandbox?.prove();
  }

  protected override async cleanUp(taskId: string, stateDir: string): Promise<void> {
    await this.#sandbox?.remove(taskId, stateDir);
  }

  protected override async processOf(task: TaskStart, cgroup: string): Promise<TaskProcess> {
    const config = task.config as QemuConfig;
    const [emulator] = await this.commandOf(config);
    const user = task.user ?? (this.defaultUser === '' ? null : await lookUpIdentity(this.defaultUser));
    const usesKvm = config.accelerator === 'kvm';
    if (usesKvm) await this.#checkKvm(emulator);
    const memoryMegabytes = task.resources.Memory.MemoryMB || usualMemory;
    const args = qemuArguments({
      emulator,
      config,
      image: await this.#image(task, user),
      name: task.taskName,
      memoryMegabytes,
      cores: task.resources.Cpu.ReservedCores?.length ?? 0,
      ports: task.ports,
      hasNetwork: task.network !== null,
    });
    if (!this.#sandbox || !user) {
      const identity = user && usesKvm ? await withKvmGroup(user) : (user ?? undefined);
      return { command: emulator, args, workDir: task.paths.taskDir, identity, network: task.network?.path };
    }
    const command = await realpath(emulator);
    const devices = [...task.devices, ...(usesKvm ? [kvmDevice] : [])];
    const container = await this.#sandbox.prepare(
      { ...task, devices, resources: withQemuOverhead(task.resources, memoryMegabytes) },
      {
        user,
        cgroup,
        capabilities: [],
        directories: qemuHostMounts(dirname(dirname(command)), this.#plugin.image_paths),
        hostPids: false,
        hostIpc: false,
      },
    );
    // For `-snapshot`, QEMU replaces a TMPDIR of exactly /tmp with /var/tmp, which the sandbox lacks.
    const env = { ...task.env, TMPDIR: '/tmp/.' };
    return { command, args, env, workDir: '/', identity: user, ...container };
  }

  async #image(task: TaskStart, user: UserIdentity | null): Promise<QemuImage> {
    const { paths } = task;
    const { image_paths: allowed, args_allowlist } = this.#plugin;
    const isSandboxed = this.#sandbox !== undefined;
    const found = await findImage((task.config as QemuConfig).image_path, { paths, allowed, isSandboxed });
    if (found.inAlloc !== undefined && user) await chownImage(found.inAlloc, paths, user);
    if (isSandboxed) return sandboxedImage(found);
    // A job that may pass any argument can name any file without the help of its image.
    if (found.inAlloc === undefined || args_allowlist.includes('*')) return { path: found.path };
    return await pinImage(found.inAlloc, task);
  }

  /** @throws AppError when virtual machines don't run with KVM on this host. */
  async #checkKvm(emulator: string): Promise<void> {
    const works = this.#kvm.get(emulator) ?? probeKvm(emulator, this.deps.clock);
    this.#kvm.set(emulator, works);
    if (!(await works))
      throw new AppError(
        'unsupported',
        'virtual machines do not run with KVM on this client: use accelerator = "tcg"',
      );
  }
}

async function withKvmGroup(user: UserIdentity): Promise<UserIdentity> {
  const { gid } = await stat(kvmDevice);
  return { ...user, groups: [...user.groups, gid] };
}

/** Creates the qemu driver. */
export const qemuDriver: DriverFactory = (config, deps) => new QemuDriver(readQemuPlugin(config), deps);
