// SPDX-License-Identifier: MPL-2.0
// Three machines that are servers and run tasks, as in the tutorial, with the default settings.

import assert from 'node:assert/strict';
import { eventually } from '../../stage/program.ts';
import { jobText } from './job-text.ts';
import { Lan } from './lan.ts';
import type { Place } from './place.ts';
import { Places } from './places.ts';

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

export class ThreeMachines extends Places {
  readonly all = [this.#numbered(1), this.#numbered(2), this.#numbered(3)] as const;

  #numbered(number: number): Place {
    return this.add({ name: `m${number}`, number });
  }

  /** Switches on three empty machines. Without `ownCgroup`, they see the host's cgroups. */
  static async boot({ ownCgroup = true } = {}): Promise<ThreeMachines> {
    const machines = new ThreeMachines(await Lan.open({ ownCgroup }));
    for (const place of machines.all) await place.switchOn();
    return machines;
  }

  /** Switches on another empty machine, such as a client or a laptop. */
  async another(name: string, number: number): Promise<Place> {
    const place = this.add({ name, number });
    await place.switchOn();
    return place;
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
}
