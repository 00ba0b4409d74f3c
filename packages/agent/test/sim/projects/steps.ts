// SPDX-License-Identifier: MPL-2.0
// The steps of a run with Compose projects. Each is derived from the seed and its own number, so any can be left out.

import { must, type Random, seededRandom } from '#base';

/** Both have a project named `shop`. */
export const namespaces = ['red', 'blue'] as const;

const actionWeights = {
  release: 2,
  'release-migration': 2,
  'release-database': 1,
  'release-crashing': 1,
  'release-unhealthy': 1,
  'release-bad-migration': 1,
  up: 2,
  scale: 2,
  rollback: 3,
  'rollback-plain': 0, // see `withPlainRollback`
  down: 2,
  purge: 2,
  secret: 2,
  backup: 2,
  restore: 3,
  failover: 1, // a restore while the volume's machine is cut off and keeps writing
  move: 3,
  drain: 2,
  'off-board': 1,
};
export type Action = keyof typeof actionWeights;
export const actions = Object.keys(actionWeights) as readonly Action[];

/** The first seven are the faults of every simulation. */
const disturbanceWeights = {
  network: 1,
  partition: 3,
  client: 4,
  server: 4,
  disk: 1,
  slow: 1,
  clock: 1,
  cancel: 3,
  'caller-gone': 1,
  'target-hangs': 1,
  'target-full': 1,
  gc: 2,
};
export type Disturbance = keyof typeof disturbanceWeights;

/** Actions that overlap, with what disturbs them. The cluster settles before the next step. */
export interface Step {
  readonly number: number;
  readonly actions: readonly { readonly action: Action; readonly namespace: string }[];
  readonly disturbances: readonly Disturbance[];
}

export const pick = <T>(random: Random, from: readonly T[]): T =>
  must(from[random.int(from.length)], 'choice');

const weighted = <T extends string>(random: Random, weights: Record<T, number>): T =>
  pick(
    random,
    (Object.keys(weights) as T[]).flatMap((name) => Array<T>(weights[name]).fill(name)),
  );

export function stepOf(seed: number, number: number): Step {
  const random = seededRandom(`${seed}/step/${number}`);
  const chosen = Array.from({ length: pick(random, [1, 1, 2, 2]) }, () => ({
    action: weighted(random, actionWeights),
    // Most go to one project, so that its history gets long and actions collide.
    namespace: namespaces[random.int(8) === 0 ? 1 : 0],
  }));
  const target = chosen.some(({ action }) => ['backup', 'restore', 'failover'].includes(action)) ? 3 : 0;
  const weights = { ...disturbanceWeights, 'target-hangs': target, 'target-full': target };
  const disturbances = Array.from({ length: pick(random, [0, 1, 1, 2]) }, () => weighted(random, weights));
  return { number, actions: withPlainRollback(random, chosen), disturbances };
}

/** A rollback without a number comes alone or during a release, where its target is easy to predict. */
function withPlainRollback(random: Random, chosen: Step['actions']): Step['actions'] {
  const [only, other] = chosen;
  if (!only || other || random.int(3) > 0) return chosen;
  const plain = { action: 'rollback-plain', namespace: only.namespace } as const;
  if (only.action === 'rollback') return [plain];
  return only.action.startsWith('release') ? [only, plain] : chosen;
}

export function describeStep({ number, actions: own, disturbances }: Step): string {
  const what = own.map(({ action, namespace }) => `${action} in ${namespace}`).join(' and ');
  return `step ${number}: ${what}${disturbances.length > 0 ? `, disturbed by ${disturbances.join(' and ')}` : ''}`;
}
