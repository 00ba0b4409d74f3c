// SPDX-License-Identifier: MPL-2.0
// Injects faults according to the seed. Each kind of fault recurs, lasts a while and ends.

import { type Random, seededRandom } from '#base';
import { healthyDisk, healthyNetwork, type SimNetwork, type SimTime } from '#testing';
import type { Machine } from './machine.ts';
import type { FaultKind, SimOptions } from './options.ts';
import type { ServerProcess } from './server-process.ts';
import type { Trace } from './trace.ts';

const second = 1_000;
/** Maximum clock skew within a cluster. */
const maxClockJumpMs = 20 * second;

/** Mean interval between two faults of the same kind. */
const pauseMs: Readonly<Record<FaultKind, number>> = {
  network: 60 * second,
  partition: 70 * second,
  client: 40 * second,
  server: 90 * second,
  disk: 120 * second,
  slow: 100 * second,
  clock: 120 * second,
};

export interface FaultDependencies {
  readonly time: SimTime;
  readonly trace: Trace;
  readonly network: SimNetwork;
  readonly machines: readonly Machine[];
  readonly server: ServerProcess;
}

export class Faults {
  readonly #deps: FaultDependencies;
  readonly #options: Pick<SimOptions, 'seed' | 'faults'>;
  readonly #random: Random;
  #on = true;

  constructor(options: Pick<SimOptions, 'seed' | 'faults'>, dependencies: FaultDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#random = seededRandom(`${options.seed}/faults`);
  }

  start(): void {
    for (const kind of this.#options.faults) this.#again(kind);
  }

  /** Ends all faults and injects no more. */
  end(): void {
    const { network, server, machines, trace } = this.#deps;
    this.#on = false;
    trace.add('fault: no more faults');
    network.faults = healthyNetwork;
    network.heal();
    server.disk.faults = healthyDisk;
    server.disk.crashAt = Number.POSITIVE_INFINITY;
    for (const machine of machines) machine.boot();
  }

  #again(kind: FaultKind): void {
    const waitMs = pauseMs[kind] * (0.2 + 1.6 * this.#random.float());
    this.#deps.time.after(waitMs, () => {
      if (!this.#on) return;
      this.inject(kind);
      this.#again(kind);
    });
  }

  inject(kind: FaultKind): void {
    const inject: Readonly<Record<FaultKind, () => void>> = {
      network: () => this.#network(),
      partition: () => this.#partition(),
      client: () => this.#client(),
      server: () => this.#server(),
      disk: () => this.#disk(),
      slow: () => this.#slow(),
      clock: () => this.#clock(),
    };
    inject[kind]();
  }

  #network(): void {
    const { network } = this.#deps;
    const random = this.#random;
    network.faults = {
      loss: random.float() * 0.2,
      twice: random.float() * 0.1,
      delayMs: random.int(3) === 0 ? 3_000 : 200,
    };
    this.#note(`network: ${JSON.stringify(network.faults)}`);
    this.#for(30 * second, () => {
      network.faults = healthyNetwork;
      this.#note('network is well');
    });
  }

  #partition(): void {
    const { network, machines } = this.#deps;
    const all = this.#random.int(5) === 0 || machines.length === 1;
    const share = this.#random.float();
    const cut = machines.filter(() => all || this.#random.float() < share * 0.5);
    for (const { name } of cut) network.cut(name);
    this.#note(
      `partition: ${cut.length > 8 ? `${cut.length} nodes` : cut.map(({ name }) => name).join(' ')}`,
    );
    this.#for(90 * second, () => {
      for (const { name } of cut) network.heal(name);
      this.#note('partition ends');
    });
  }

  #client(): void {
    const up = this.#deps.machines.filter((machine) => machine.isUp);
    const machine = up[this.#random.int(up.length)];
    if (!machine) return;
    const how = this.#random.int(4);
    if (how < 2) machine.crashAgent();
    else if (how === 2) machine.powerLoss();
    else machine.replace();
    const words = ['agent dies', 'agent dies', 'loses its power', 'is replaced'];
    this.#note(`${machine.name} ${words[how]}`);
    this.#for(this.#random.int(3) === 0 ? 120 * second : 10 * second, () => {
      machine.boot();
      this.#note(`${machine.name} boots`);
    });
  }

  #server(): void {
    const { server } = this.#deps;
    if (this.#random.int(3) === 0) server.crash('any time');
    // Crashes at one of the next disk operations: a write, a sync or a change to a file's name.
    else server.disk.crashAt = server.disk.operations + 1 + this.#random.int(60);
  }

  #disk(): void {
    const { disk } = this.#deps.server;
    const random = this.#random;
    const how = random.int(3);
    disk.faults = {
      ...disk.faults,
      ...(how === 0 ? { syncError: random.float() * 0.3 } : {}),
      ...(how === 1 ? { writeError: random.float() * 0.3 } : {}),
      ...(how === 2 ? { capacity: disk.usedBytes + random.int(200_000) } : {}),
      ...(random.int(3) === 0 ? { nameError: 0.2 } : {}),
    };
    this.#note(`disk: ${JSON.stringify(disk.faults)}`);
    this.#for(25 * second, () => {
      disk.faults = { ...healthyDisk, syncMs: disk.faults.syncMs };
      this.#note('disk is well');
    });
  }

  #slow(): void {
    const { disk } = this.#deps.server;
    disk.faults = { ...disk.faults, syncMs: [50, 500, 3_000][this.#random.int(3)] ?? 50 };
    this.#note(`slow disk: ${disk.faults.syncMs} ms`);
    this.#for(40 * second, () => {
      disk.faults = { ...disk.faults, syncMs: healthyDisk.syncMs };
      this.#note('disk is fast');
    });
  }

  #clock(): void {
    const { machines, server } = this.#deps;
    const offsetMs = (this.#random.float() * 2 - 1) * maxClockJumpMs;
    const at = this.#random.int(machines.length + 3);
    const machine = machines[at];
    if (machine) {
      machine.offsetMs = offsetMs;
      machine.agent?.clock.setOffset(offsetMs);
    } else {
      server.offsetMs = offsetMs;
      server.clock?.setOffset(offsetMs);
    }
    this.#note(`clock of ${machine?.name ?? 'the server'}: ${Math.round(offsetMs)} ms`);
  }

  #for(meanMs: number, end: () => void): void {
    this.#deps.time.after(meanMs * (0.2 + 1.6 * this.#random.float()), () => {
      if (this.#on) end();
    });
  }
  #note(text: string): void {
    this.#deps.trace.add(`fault: ${text}`);
  }
}
