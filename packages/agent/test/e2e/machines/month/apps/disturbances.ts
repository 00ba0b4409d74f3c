// SPDX-License-Identifier: MPL-2.0
// What goes wrong during a month, and what each fault is allowed to cost.

import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, waitTimeoutMs } from '../../../stage/program.ts';
import { holds } from '../../stage/mesh.ts';
import type { Container } from './observer.ts';
import { type Allowance, machineOf, type Prepared, type Scene } from './scene.ts';
import { operator } from './site.ts';
import { type DisturbanceKind, interrupts, machineNames, type Part, teams } from './steps.ts';
import { briefMs } from './verdicts.ts';

/** A hiccup has been probed and forgotten after two intervals of the check. In milliseconds. */
const hiccupMs = 20_000;

/** The servers replace the instances of a silent machine. A database can run nowhere else, so it must continue. */
const movableOn =
  (name: string) =>
  ({ machine, service }: Container): boolean =>
    machine === name && service !== 'db';

export const ofCut = (name: string): Allowance => ({
  stops: teams,
  hits: name,
  replaces: movableOn(name),
  upsets: () => true,
});

export const ofPowerCut = (names: readonly string[]): Allowance => ({
  stops: teams,
  hits: names.length === 1 ? names[0] : undefined,
  replaces: ({ machine }) => names.includes(machine),
  upsets: () => true,
});

export async function prepareDisturbance(scene: Scene, part: Part<DisturbanceKind>): Promise<Prepared> {
  const { site } = scene;
  const { team, argument } = part;
  const lasting =
    (begin: () => Promise<() => unknown>, ms = part.durationMs) =>
    async (): Promise<undefined> => {
      const end = await begin();
      await sleep(ms);
      await end();
    };
  const once = (work: () => unknown) => async (): Promise<undefined> => void (await work());
  /** An instance that has been replaced since then is left out. */
  const inInstances = async (command: string): Promise<void> => {
    for (const each of scene.containers.filter((each) => each.team === team && each.service === 'web'))
      await site.on(each.machine, `docker exec ${each.id} busybox ${command} || true`);
  };
  const mark = (file: string) => async () => {
    await inInstances(`touch /tmp/${file}`);
    return () => inInstances(`rm -f /tmp/${file}`);
  };
  const name = await machineOf(scene, argument);
  switch (part.kind) {
    case 'kill-cli':
      // The team's actions arrange the signal themselves.
      return { run: once(() => undefined), upsets: (other) => interrupts(part, other) };
    case 'sick': {
      const isFailing = async (): Promise<boolean> =>
        (await scene.observer.attention()).some(
          ({ Kind, Namespace, Service }) =>
            Kind === 'check-failing' && Namespace === team && Service === 'web',
        );
      const run = once(async () => {
        await lasting(mark('sick'))();
        // Until an instance is ready, its alias also leads to those that the next step starts.
        await holds('the checks pass again', async () => !(await isFailing()));
      });
      return { run, stops: teams.filter((each) => each === team) };
    }
    case 'hiccup':
      return { run: lasting(mark('hiccup'), hiccupMs) };
    case 'agent': {
      // The servers give up the instances of a node that is down, and no longer wait for it before they stop others.
      const observedAllowance = async (from: number): Promise<Allowance> => {
        const times = await eventually('a server responds', waitTimeoutMs, () =>
          scene.observer.timesDown(name),
        );
        const stopsFrom = times.find((time) => time > from);
        return stopsFrom && part.durationMs > briefMs ? { ...ofCut(name), stopsFrom } : {};
      };
      const run = lasting(() => site.killAgent(name));
      return { run, observedAllowance, staleIngress: name, upsets: () => true };
    }
    case 'cut':
      return { run: lasting(async () => site.cut(name)), ...ofCut(name) };
    case 'power': {
      const names = name === 'all' ? machineNames : [name];
      const begin = async () => {
        const ends = await Promise.all(names.map((each) => site.powerOff(each)));
        return () => Promise.all(ends.map((end) => end()));
      };
      return { run: lasting(begin), ...ofPowerCut(names), isBlackout: name === 'all' };
    }
    case 'forwarding':
      return {
        run: once(() => site.on(name, 'sysctl net.ipv4.ip_forward=0')),
        stops: teams,
        hits: name,
        upsets: ({ kind }) => ['release', 'rotate', 'up'].includes(kind),
      };
    case 'target':
      return {
        run: lasting(() => (argument === 'hang' ? site.hangTarget() : site.fillTarget())),
        upsets: ({ kind }) => kind === 'backup' || kind === 'restore',
      };
    case 'gc':
      return { run: once(() => site.must(operator, 'serai system gc')) };
  }
}
