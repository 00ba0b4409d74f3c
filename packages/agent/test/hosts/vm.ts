// SPDX-License-Identifier: MPL-2.0
// Debian 13 with its own kernel under QEMU, in a network namespace without a way out.

import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Machine } from '../e2e/machines/stage/machine.ts';
import { type Result, runProgram } from '../e2e/stage/program.ts';
import { Host } from './host.ts';

export const vmAddress = '192.168.77.10';
/** The address of the only other machine in the VM's network. */
export const neighborAddress = '192.168.77.1';

/** Options that shorten an emulated boot. */
const fastBoot =
  'quiet mitigations=off no_timer_check cryptomgr.notests nokaslr init_on_alloc=0 systemd.ssh_auto=no';

export class Vm extends Host {
  override readonly timeoutMs = 900_000;
  protected override readonly pauseMs = 10_000;
  /** Holds every block that the machine has written. */
  readonly disk: string;
  /** The other machine of its network. */
  readonly neighbor: Machine;
  readonly #image: string;
  readonly #state: string;
  #running: { qemu: ChildProcess; off: Promise<unknown> } | undefined;

  private constructor(image: string, state: string, neighbor: Machine) {
    super();
    this.#image = image;
    this.#state = state;
    this.neighbor = neighbor;
    this.disk = join(state, 'disk.qcow2');
  }

  /** @param state an empty directory for the machine's disk and console log */
  static async create(image: string, state: string): Promise<Vm> {
    const vm = new Vm(image, state, await Machine.boot('neighbor'));
    for (const line of [
      'tuntap add vm0 mode tap',
      `addr add ${neighborAddress}/24 dev vm0`,
      'link set vm0 up',
    ])
      vm.neighbor.ip(line);
    execFileSync('qemu-img', [
      'create',
      '-q',
      '-f',
      'qcow2',
      '-b',
      join(image, 'disk.img'),
      '-F',
      'raw',
      vm.disk,
    ]);
    return vm;
  }

  override shellCommand(script: string): readonly string[] {
    const options = [
      'StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null',
      'BatchMode=yes',
      'ConnectTimeout=60',
      'KexAlgorithms=curve25519-sha256',
      'ServerAliveInterval=60',
    ];
    const ssh = ['ssh', '-q', '-i', join(this.#image, 'key'), ...options.flatMap((each) => ['-o', each])];
    return [...this.neighbor.enter('network'), ...ssh, `root@${vmAddress}`, script];
  }

  /** Runs one of the host's commands on the other machine of the VM's network. */
  async fromOutside(program: string, ...args: readonly string[]): Promise<Result> {
    const enter = this.neighbor.enter('network');
    return await runProgram(args, { program, env: {}, enter, timeoutMs: this.timeoutMs });
  }

  override async boot(): Promise<void> {
    const image = this.#image;
    // In some nested virtual machines, /dev/kvm exists but can't run a kernel.
    const cpu =
      process.env['SERAI_VM_KVM'] === '1' ? '-accel kvm -cpu max' : '-accel tcg,tb-size=1024 -cpu Nehalem';
    const [program = '', ...args] = [
      ...this.neighbor.enter('network'),
      ...`qemu-system-x86_64 ${cpu} -smp 1 -m 3072 -nodefaults -display none -no-reboot -device virtio-rng-pci`.split(
        ' ',
      ),
      ...['-kernel', join(image, 'vmlinuz'), '-initrd', join(image, 'initrd')],
      ...[
        '-append',
        `root=/dev/vda ro console=ttyS0 ${fastBoot}`,
        '-serial',
        `file:${join(this.#state, 'console.log')}`,
      ],
      ...[
        '-drive',
        `file=${this.disk},if=virtio`,
        '-netdev',
        'tap,id=lan,ifname=vm0,script=no,downscript=no',
      ],
      ...['-device', 'virtio-net-pci,netdev=lan,romfile='],
    ];
    const qemu = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
    this.#running = { qemu, off: once(qemu, 'exit') };
    await this.until('echo up', /up/);
  }

  /** Reboots with `serai machine reboot`, which the shutdown cuts off, and waits for its operation to succeed. */
  override async reboot(): Promise<void> {
    await this.ok('serai machine reboot -dry-run');
    const { stdout, stderr } = await this.shell('serai machine reboot');
    const follow = /serai operation follow \w+/.exec(stdout)?.[0] ?? assert.fail(stdout + stderr);
    assert.doesNotMatch(stderr, /1 machine failed/);
    await this.untilOff();

    await this.boot();
    await this.until(follow, /1 machine succeeded/);
  }

  protected override async untilOff(): Promise<void> {
    await this.#running?.off;
  }

  /** What the guest has not written to its disk is lost. */
  override async cutPower(): Promise<void> {
    this.#running?.qemu.kill('SIGKILL');
    await this.untilOff();
  }

  async remove(): Promise<void> {
    await this.cutPower();
    await this.neighbor.off();
  }
}
