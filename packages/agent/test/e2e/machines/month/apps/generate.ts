// SPDX-License-Identifier: MPL-2.0
// Draws the steps of a month. They depend only on the seed, and not on what the cluster does.

import type { Random } from '#base';
import { isAction, machineNames, parseStep, type Team, teams } from './steps.ts';

type Weights = Readonly<Record<string, number>>;

const whileRunning: Weights = {
  release: 10,
  'release=slow-start': 4,
  'release=slow-migration': 4,
  'release=crash': 2,
  'release=unhealthy': 1,
  'release=unhealthy-image': 1,
  'release=bad-migration': 3,
  rotate: 4,
  up: 3,
  'up=no-env': 1,
  secret: 8,
  'scale=1': 4,
  'scale=2': 5,
  'scale=3': 3,
  rollback: 8,
  down: 5,
  purge: 2,
  backup: 7,
  restore: 6,
  'move=1': 3,
  'move=2': 3,
  'off-board': 2,
  'off-board=expired': 2,
  neighbor: 3,
};
const whileStopped: Weights = { up: 6, release: 3, 'up=no-env': 2, backup: 1, restore: 1, 'move=1': 1 };
const whilePurged: Weights = { up: 3, release: 2, restore: 2 };
/** What a colleague does at the same time. */
const meanwhile: Weights = {
  down: 1,
  release: 5,
  'scale=2': 3,
  secret: 2,
  rollback: 1,
  backup: 2,
  restore: 1,
  'move=1': 1,
};
const disturbances: Weights = {
  'kill-cli=KILL': 5,
  'kill-cli=INT': 2,
  agent: 8,
  power: 4,
  'power=all': 1,
  cut: 4,
  forwarding: 1,
  'target=hang': 2,
  'target=full': 2,
  gc: 6,
  hiccup: 2,
};
const credentials = ['gossip', 'sealing', 'network', 'token', 'ca'];

/** Returns steps with at least this many actions. One month in three starts with the upgrade. */
export function generate(random: Random, actions: number): string[] {
  const month = new Month(random);
  const steps =
    random.int(3) === 0
      ? ['red.backup,blue.backup', `upgrade,${month.pick(teams)}.release+${random.int(20)}`]
      : [];
  while (steps.flatMap(parseStep).filter(isAction).length < actions) steps.push(month.step().join(','));
  return steps;
}

class Month {
  readonly #random: Random;
  /** What each team probably can do next. */
  readonly #next = { red: whileRunning, blue: whileRunning };

  constructor(random: Random) {
    this.#random = random;
  }

  step(): string[] {
    const team = this.pick(teams);
    const runs = this.#next[team] === whileRunning;
    if (runs && this.#chance(0.025)) return [`${team}.sick/100`];
    if (runs && this.#chance(0.025)) return [`${team}.rescue=${this.pick(['power', 'cut'])}`];
    const drains = this.#chance(0.08);
    const acting = teams.filter((each) => this.#chance(drains ? 0.3 : each === team ? 1 : 0.85));
    const parts = acting.map((each) => this.#action(each));
    if (drains) parts.push(`drain=${this.pick(machineNames)}`);
    if (this.#chance(0.25)) parts.push(`credential=${this.pick(credentials)}+${this.#random.int(7)}`);
    if (this.#chance(0.3)) {
      const second = this.#choose(team, runs ? meanwhile : whilePurged);
      parts.push(`${team}.${second}@second+${this.#random.int(7)}`);
    }
    if (this.#chance(0.45)) parts.push(...this.#disturbance(team));
    return parts;
  }

  #choose(team: Team, weights: Weights): string {
    const action = this.#draw(weights);
    if (action === 'down') this.#next[team] = whileStopped;
    if (action === 'purge') this.#next[team] = whilePurged;
    if (action === 'up' || action === 'release') this.#next[team] = whileRunning;
    return action;
  }

  #action(team: Team): string {
    const action = this.#choose(team, this.#next[team]);
    return `${team}.${action}${this.pick(['', '', '@second'])}`;
  }

  #disturbance(team: Team): string[] {
    const kind = this.#draw(disturbances);
    const delay = `+${1 + this.#random.int(this.pick([5, 10, 20]))}`;
    const duration = `/${this.pick([1, 1, 5, 5, 20, 20, 45, 90])}`;
    if (kind === 'gc') return [kind + delay];
    if (/^(kill-cli|hiccup)/.test(kind)) return [`${team}.${kind}${delay}`];
    if (kind.startsWith('target')) return [`${team}.backup`, `${kind}+${this.#random.int(4)}${duration}`];
    if (kind === 'power=all') return [`${kind}${delay}/5`];
    const machine = this.pick(['leader', 'leader', team, team, ...machineNames]);
    return [`${kind}=${machine}${delay}${kind === 'forwarding' ? '' : duration}`];
  }

  pick<T>(from: readonly T[]): T {
    return from[this.#random.int(from.length)] as T;
  }

  #draw(weights: Weights): string {
    return this.pick(Object.entries(weights).flatMap(([name, weight]) => Array<string>(weight).fill(name)));
  }

  #chance(probability: number): boolean {
    return this.#random.float() < probability;
  }
}
