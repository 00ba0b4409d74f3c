// SPDX-License-Identifier: MPL-2.0
// Debian 13's systemd as process 1 of a container. It boots in seconds and has the real shutdown sequence, but shares
// the host's kernel and has no cgroup controllers.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { childrenOf, isAlive, type Machine, makeCgroup } from '../e2e/machines/stage/machine.ts';
import { eventually, waitTimeoutMs } from '../e2e/stage/program.ts';
import { Host } from './host.ts';

export class Container extends Host {
  override readonly timeoutMs = waitTimeoutMs;
  readonly #image: string;
  readonly #state: string;
  #running: { holder: ChildProcess; init: number; off: Promise<unknown> } | undefined;

  /** @param state an empty directory for the container's changes */
  constructor(image: string, state: string) {
    super();
    this.#image = image;
    this.#state = state;
  }

  protected override shellCommand(script: string): readonly string[] {
    const environment = ['PATH=/usr/local/bin:/usr/sbin:/usr/bin', 'HOME=/root'];
    return [
      'nsenter',
      `--target=${this.#running?.init}`,
      '--all',
      'env',
      '-i',
      ...environment,
      'sh',
      '-c',
      script,
    ];
  }

  /** @param network a machine whose network it takes. Without one, it is connected to nothing. */
  override async boot(network?: Machine): Promise<void> {
    const cgroup = makeCgroup(`serai-test-${crypto.randomUUID()}`);
    if (!cgroup) throw new Error('the host has no cgroup v2 hierarchy');
    const script = join(import.meta.dirname, 'boot-container.sh');
    const args = ['--pdeathsig', 'KILL', 'sh', script, join(this.#image, 'root'), this.#state, cgroup.path];
    if (network) args.push(String(network.pid));
    const holder = spawn('setpriv', args, { stdio: ['ignore', 'ignore', 'pipe'] });
    let errors = '';
    holder.stderr.on('data', (chunk) => {
      errors += chunk;
    });
    const exited = once(holder, 'exit');
    const init = await eventually(
      'the container starts',
      waitTimeoutMs,
      () => childrenOf(holder.pid ?? 0)[0],
    );
    const off = exited.then(() =>
      eventually('the container is off', waitTimeoutMs, () =>
        isAlive(init) ? undefined : (cgroup.remove() ?? true),
      ),
    );
    this.#running = { holder, init, off };
    await eventually('systemd has booted', waitTimeoutMs, async () => {
      // Until the root is replaced, a command would run on the host's files.
      if (!readFileSync(`/proc/${init}/comm`, 'utf8').startsWith('systemd')) throw new Error(errors);
      return (
        /running|degraded/.exec((await this.shell('systemctl is-system-running --wait')).stdout) ?? undefined
      );
    });
  }

  override async untilOff(): Promise<void> {
    await this.#running?.off;
  }

  override async cutPower(): Promise<void> {
    this.#running?.holder.kill('SIGKILL');
    await this.untilOff();
  }
}
