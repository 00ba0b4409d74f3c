// SPDX-License-Identifier: MPL-2.0
// Finds the host's QEMU binary, reads its version, and tests whether KVM works.

import { spawn } from 'node:child_process';
import { AppError, type Clock, mustRunProgram } from '#base';
import { findInPath } from '../supervised/command-path.ts';

/** Timeout in milliseconds for QEMU's `--version`. After it, the command is killed. */
const versionTimeoutMs = 20_000;
/**
 * Timeout in milliseconds for the KVM probe, which runs firmware with nothing to boot and takes about 0.1 s if KVM
 * works. After it, the probe is killed.
 */
const kvmProbeTimeoutMs = 10_000;
/** The firmware's last message when there is no disk. */
const firmwareEnd = 'No bootable device';

const emulators: Readonly<Record<string, string>> = {
  x64: 'qemu-system-x86_64',
  arm64: 'qemu-system-aarch64',
};

/**
 * Finds a QEMU binary in PATH. A `name` of '' selects the one for the host's architecture.
 * @throws AppError that says what to install
 */
export async function findEmulator(name: string): Promise<string> {
  const wanted = name || (emulators[process.arch] ?? 'qemu-system-x86_64');
  const found = await findInPath(wanted, process.env['PATH']);
  if (found !== undefined) return found;
  throw new AppError(
    'not-found',
    `no "${wanted}" binary in the PATH of the agent: install QEMU (apt install qemu-system)`,
  );
}

/** Returns the version that a QEMU binary reports, or '' if it prints none. */
export async function emulatorVersion(path: string): Promise<string> {
  const { stdout } = await mustRunProgram(path, ['--version'], { timeoutMs: versionTimeoutMs });
  return /version (\d[\w.]*)/.exec(stdout)?.[1] ?? '';
}

/**
 * Tests whether KVM really works, by booting diskless firmware under a timeout. /dev/kvm may exist and still hang
 * guests, as in some nested virtual machines.
 */
export async function probeKvm(emulator: string, clock: Clock): Promise<boolean> {
  const debugConsole = ['-chardev', 'stdio,id=tell', '-device', 'isa-debugcon,iobase=0x402,chardev=tell'];
  const machine = ['-machine', 'pc', '-accel', 'kvm', '-m', '32', '-display', 'none', '-nodefaults'];
  const child = spawn(emulator, [...machine, ...debugConsole], { stdio: ['ignore', 'pipe', 'ignore'] });
  const ended = new Promise<void>((resolve) =>
    child.on('close', () => resolve()).on('error', () => resolve()),
  );
  const timer = clock.after(kvmProbeTimeoutMs, () => child.kill('SIGKILL'));
  let text = '';
  let runs = false;
  child.stdout.on('data', (data: Buffer) => {
    text = (text + data.toString('latin1')).slice(-2 * firmwareEnd.length - data.length);
    if (!text.includes(firmwareEnd)) return;
    runs = true;
    child.kill('SIGKILL');
  });
  await ended;
  timer.cancel();
  return runs;
}
