// SPDX-License-Identifier: MPL-2.0
// The actions of a round, as text: `KIND[=TARGET][:AMOUNT][+PAUSE]`, with the pause after it in milliseconds.

import type { Random } from '#base';

export const clientNames = ['c1', 'c2', 'c3', 'c4'] as const;
export const jobNames = ['plain', 'canary', 'patient', 'fresh', 'batch', 'agents'] as const;

const actionsPerRound = 6;
/** Longest pause between two actions, in milliseconds. */
const maxPauseMs = 3_000;

interface Shape {
  readonly what: string;
  readonly targets?: readonly string[];
  readonly amount?: readonly [least: number, most: number];
}

export const actionShapes = {
  outage: { what: 'all clients are off until every job is in attention' },
  cut: { what: 'a client loses its network', targets: clientNames },
  blip: {
    what: 'a client loses its network for some milliseconds',
    targets: clientNames,
    amount: [200, 1_700],
  },
  off: { what: 'a client loses power', targets: clientNames },
  kill: { what: "a client's agent is killed", targets: clientNames },
  restart: { what: "a client's agent is killed and started again", targets: clientNames, amount: [0, 1_000] },
  server: { what: 'the server is killed and started again', amount: [0, 1_000] },
  deaf: { what: "the server's packets to a client are lost", targets: clientNames },
  mute: { what: "a client's packets to the server are lost", targets: clientNames },
  task: { what: 'a task is killed', amount: [0, 999] },
  update: { what: 'a job gets a new version', targets: jobNames },
  scale: { what: 'a job gets a new count', targets: jobNames, amount: [1, 6] },
  toggle: { what: 'a job is stopped or started', targets: jobNames },
  drain: { what: 'a client is drained, with a deadline in seconds', targets: clientNames, amount: [0, 3] },
  gc: { what: 'garbage is collected' },
} as const satisfies Record<string, Shape>;

export interface Action {
  readonly kind: keyof typeof actionShapes;
  readonly target: string;
  readonly amount: number;
  readonly pauseMs: number;
}

const isKind = (name: string): name is Action['kind'] => Object.hasOwn(actionShapes, name);

export function parseAction(part: string): Action {
  const [, kind = '', target = '', amount, pause = '0'] =
    /^([a-z]+)(?:=(\w+))?(?::(\d+))?(?:\+(\d+))?$/.exec(part) ?? [];
  if (!isKind(kind)) throw new Error('expected KIND[=TARGET][:AMOUNT][+PAUSE], with a kind from --help');
  const { targets, amount: range }: Shape = actionShapes[kind];
  if (!(targets ?? ['']).includes(target) || (range === undefined) !== (amount === undefined))
    throw new Error(
      `expected ${kind}${targets ? `=${targets.join('|')}` : ''}${range ? ':AMOUNT' : ''}[+PAUSE]`,
    );
  return { kind, target, amount: Number(amount ?? 0), pauseMs: Number(pause) };
}

export function generateRound(random: Random): string {
  const choices = Object.entries<Shape>(actionShapes).filter(([kind]) => kind !== 'outage');
  return Array.from({ length: actionsPerRound }, () => {
    const [kind, { targets, amount }] = choices[random.int(choices.length)] as [string, Shape];
    const target = targets ? `=${targets[random.int(targets.length)]}` : '';
    const size = amount ? `:${amount[0] + random.int(amount[1] - amount[0] + 1)}` : '';
    return `${kind}${target}${size}+${random.int(maxPauseMs)}`;
  }).join(',');
}
