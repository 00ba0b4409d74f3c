// SPDX-License-Identifier: MPL-2.0
// Mounts file systems with the host's own commands, which know its kernel and its rules.

import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { AppError, parseMountInfo } from '#base';
import type { Supervisor } from '#supervisor';

/** The bit of CAP_SYS_ADMIN in a capability mask. */
const capSysAdmin = 1n << 21n;

/** Whether this process has the capability to mount file systems. @param status the contents of /proc/self/status */
export function hasMountCapability(status: string): boolean {
  const [, effective = '0'] = /^CapEff:\s*([0-9a-f]+)/m.exec(status) ?? [];
  return (BigInt(`0x${effective}`) & capSysAdmin) !== 0n;
}

const searchPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Mounts and unmounts file systems with the host's `mount` and `umount` commands. */
export class Mounter {
  readonly #supervisor: Pick<Supervisor, 'open'> | undefined;
  #isAllowed: boolean | undefined;

  /** Without a supervisor nothing can be mounted. */
  constructor(supervisor: Pick<Supervisor, 'open'> | undefined) {
    this.#supervisor = supervisor;
  }

  /** Whether the agent may mount. Root in a container may lack the capability. */
  get canMount(): boolean {
    this.#isAllowed ??=
      this.#supervisor !== undefined && hasMountCapability(readFileSync('/proc/self/status', 'latin1'));
    return this.#isAllowed;
  }

  /** Returns the current mount points, and whether each has shared propagation. */
  async mountPoints(): Promise<ReadonlyMap<string, { readonly isShared: boolean }>> {
    const text = await readFile('/proc/self/mountinfo', 'utf8').catch(() => '');
    return new Map(
      parseMountInfo(text).map(({ mountPoint, isShared }) => [mountPoint, { isShared }] as const),
    );
  }

  /** Makes a path a shared mount, so that later mounts below it propagate in both directions. */
  async share(path: string): Promise<void> {
    const known = (await this.mountPoints()).get(path);
    if (known?.isShared) return;
    if (!known) await this.mount('--bind', path, path);
    await this.mount('--make-rshared', path);
  }

  async mount(...args: readonly string[]): Promise<void> {
    await this.#run('mount', args);
  }

  /** Unmounts lazily, which succeeds even while the mount is in use. */
  async unmount(path: string): Promise<void> {
    await this.#run('umount', ['-l', path]);
  }

  async #run(name: 'mount' | 'umount', args: readonly string[]): Promise<void> {
    if (!this.#supervisor) throw new AppError('unsupported', 'nothing can be mounted here');
    const session = await this.#supervisor.open({
      label: name,
      command: [`/bin/${name}`, `/usr/bin/${name}`, `/sbin/${name}`],
      args: [name, ...args],
      env: { PATH: searchPath, LC_ALL: 'C' },
      workDir: '/',
    });
    session.stdin.end();
    session.stdout.resume();
    let errorOutput = '';
    session.stderr.on('data', (chunk: Buffer) => {
      if (errorOutput.length < 1_000) errorOutput += chunk.toString('utf8');
    });
    session.stderr.resume();
    const { exitCode } = await session.wait();
    if (exitCode !== 0)
      throw new AppError(
        'unavailable',
        `${name} ${args.join(' ')} failed: ${errorOutput.trim() || exitCode}`,
      );
  }
}
