// SPDX-License-Identifier: MPL-2.0
// Three machines that are servers and run tasks, as in the tutorial, with the default settings.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { endProcessesOf } from '../../stage/processes.ts';
import { eventually, root } from '../../stage/program.ts';
import { jobText } from '../stage/job-text.ts';
import { makeCgroup, Switch } from '../stage/machine.ts';
import { Place } from '../stage/place.ts';

/** Timeout in milliseconds for what has to happen by itself, on a busy machine. */
const soonMs = 240_000;

/** Runs a command that must succeed, and returns its output. */
export async function ok(place: Place, line: string): Promise<string> {
  const { code, text } = await place.sh(line);
  assert.equal(code, 0, `${place.name}$ ${line}\n${text}`);
  return text;
}

/** Waits until a command's output matches. */
export async function untilSays(place: Place, line: string, pattern: RegExp): Promise<void> {
  await eventually(`${place.name}$ ${line}`, soonMs, async () => {
    assert.match((await place.sh(line)).text, pattern);
    return true;
  });
}

export class ThreeMachines {
  readonly directory = mkdtempSync(join(tmpdir(), 'serai-three-'));
  readonly all: readonly [Place, Place, Place];
  readonly #net: Switch;
  readonly #cgroup: ReturnType<typeof makeCgroup>;

  private constructor(net: Switch, ownCgroup: boolean) {
    const { directory } = this;
    this.#net = net;
    this.#cgroup = ownCgroup ? makeCgroup(basename(directory)) : undefined;
    for (const name of ['bin', 'share']) mkdirSync(join(directory, name));
    symlinkSync(join(root, 'serai'), join(directory, 'bin/serai'));
    const room = { directory, net, cgroup: this.#cgroup?.path ?? '' };
    const place = (number: number): Place => new Place(room, { name: `m${number}`, number });
    this.all = [place(1), place(2), place(3)];
  }

  /** Switches on three empty machines. Without `ownCgroup`, they see the host's cgroups. */
  static async boot({ ownCgroup = true } = {}): Promise<ThreeMachines> {
    const machines = new ThreeMachines(await Switch.boot(), ownCgroup);
    for (const place of machines.all) await place.switchOn();
    return machines;
  }

  /** Writes a file that every machine finds in `$SHARE`. */
  share(name: string, text: string): void {
    writeFileSync(join(this.directory, 'share', name), text);
  }

  /** Joins a machine through a server, and returns the output. */
  async join(place: Place, server: Place, role: 'server' | 'client'): Promise<string> {
    const token = /serai-1-[^@\s]+/.exec(await ok(server, `serai join-token create -role=${role}`))?.[0];
    return await ok(
      place,
      `serai join -server=${role === 'server'} -name=${place.name} ${token}@${server.address}`,
    );
  }

  /** Forms the cluster, with m1 as its leader. */
  async form(): Promise<void> {
    const [first, ...others] = this.all;
    await ok(first, 'serai up -name=m1');
    for (const place of others) assert.match(await this.join(place, first, 'server'), /Web UI/);
    await this.untilHealthy(first);
    await eventually('m1 leads', soonMs, async () => {
      if ((await ok(first, 'serai operator api /v1/status/leader')).includes(`${first.address}:`))
        return true;
      await first.sh(`serai operator raft transfer-leadership -peer-address=${first.address}:4647`);
      return undefined;
    });
  }

  /** Waits until the cluster can lose a server, and lists every machine at its current address. */
  async untilHealthy(from: Place): Promise<void> {
    const listed = this.all.map(({ address }) => `(?=.*${address}:)`).join('');
    await untilSays(
      from,
      'serai operator autopilot health',
      new RegExp(`^${listed}.*FailureTolerance += 1`, 's'),
    );
  }

  /** Runs a job with one task on each machine. */
  async runEverywhere(namespace: string): Promise<void> {
    const job = `namespace = "${namespace}"\n spread {\n attribute = "\${node.unique.name}"\n }`;
    this.share('web.hcl', jobText('web', { count: 3, job }));
    await ok(this.all[0], 'serai job run $SHARE/web.hcl');
    assert.deepEqual(this.taskCounts(), [1, 1, 1]);
  }

  taskCounts(): number[] {
    return this.all.map((place) => (place.isOn ? place.tasks().length : 0));
  }

  async logs(): Promise<string> {
    const tail = async (place: Place): Promise<string> =>
      `${place.name}:\n${(await place.sh('tail -n 200 /var/lib/serai/log/serai.log')).text}`;
    return (await Promise.all(this.all.filter(({ isOn }) => isOn).map(tail))).join('\n');
  }

  async close(): Promise<void> {
    for (const place of this.all) await place.switchOff();
    await this.#net.machine.off();
    await endProcessesOf(this.directory);
    this.#cgroup?.remove();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
