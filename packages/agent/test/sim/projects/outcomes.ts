// SPDX-License-Identifier: MPL-2.0
// What may keep an action from its intended outcome. Beside anything else, it must end as it would alone.

import { must } from '#base';
import { type Action, actions, type Disturbance, type Step } from './steps.ts';

const failures = ['failed', 'rejected'];
const interruptions = [...failures, 'no response'];
const relocations: readonly Action[] = ['restore', 'failover', 'move', 'drain'];
const targetUsers: readonly Action[] = ['backup', 'restore', 'failover'];

function outcomesUnder(disturbance: Disturbance, action: Action): readonly string[] {
  switch (disturbance) {
    case 'gc':
    case 'clock':
      return [];
    case 'cancel':
      return ['canceled'];
    case 'caller-gone':
      return ['no response'];
    case 'target-hangs':
    case 'target-full':
      return targetUsers.includes(action) ? ['failed'] : [];
    default:
      return interruptions;
  }
}

/** An action of `of` may have these outcomes beside one of `beside`. */
interface Collision {
  readonly of: readonly Action[];
  readonly beside: readonly Action[];
  readonly outcomes: readonly string[];
  readonly inAnyNamespace?: true;
}

const collisions: readonly Collision[] = [
  // It cuts off a machine, which both projects use.
  { of: actions, beside: ['failover'], outcomes: failures, inAnyNamespace: true },
  // It moves every volume of its node, and takes the node away as a destination.
  { of: relocations, beside: ['drain'], outcomes: failures, inAnyNamespace: true },
  // The developer's token is gone.
  { of: actions, beside: ['off-board'], outcomes: failures },
  // The project or its volume is gone.
  {
    of: [...relocations, 'backup', 'scale', 'rollback', 'down', 'purge'],
    beside: ['purge'],
    outcomes: failures,
  },
  { of: ['secret'], beside: ['purge'], outcomes: ['no operation'] },
  // A volume has one move or restore at a time.
  { of: relocations, beside: relocations, outcomes: ['rejected'] },
];

/** Returns the outcomes that a step's action at a position may have besides its intended one. */
export function permittedOutcomes(step: Step, at: number): string[] {
  const { action, namespace } = must(step.actions[at], 'action');
  const others = step.actions.toSpliced(at, 1);
  const applies = ({ of, beside, inAnyNamespace }: Collision): boolean =>
    of.includes(action) &&
    others.some(
      (other) => beside.includes(other.action) && (inAnyNamespace || other.namespace === namespace),
    );
  return [
    ...step.disturbances.flatMap((disturbance) => outcomesUnder(disturbance, action)),
    ...collisions.filter(applies).flatMap(({ outcomes }) => outcomes),
  ];
}
