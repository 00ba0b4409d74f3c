// SPDX-License-Identifier: MPL-2.0
// What may keep an action from its intended outcome. Beside anything else, it must end as it would alone.

import type { OperationRow } from '#state';
import { lostNodeErrors } from './lost-node-errors.ts';
import { type Action, actions, type Disturbance, type Step } from './steps.ts';

/** How an action has ended: its operation's status, or `rejected`, `no response` or `no operation`. */
export interface Result {
  readonly outcome: string;
  readonly error: string;
}

type Taken = Step['actions'][number];

const failures = ['failed', 'rejected'];
const relocations: readonly Action[] = ['restore', 'failover', 'move', 'drain'];
const targetUsers: readonly Action[] = ['backup', 'restore', 'failover'];
/** These succeed without any node. */
const serverActions: readonly Action[] = ['down', 'off-board'];

const busyError = /is being (moved|restored): wait until/;

/** Only the requests for a volume's data look at its node. */
const lostNodeExplains = (action: Action, { outcome, error }: Result): boolean =>
  lostNodeErrors.some((pattern) => pattern.test(error)) &&
  (outcome === 'failed'
    ? !serverActions.includes(action)
    : outcome === 'rejected' && [...relocations, 'backup'].includes(action));

/** A crash of the server may cost a request, but never an operation that was recorded. */
function explains(disturbance: Disturbance, action: Action, result: Result): boolean {
  const { outcome, error } = result;
  switch (disturbance) {
    case 'gc':
    case 'clock':
    case 'slow':
      return false;
    case 'cancel':
      return outcome === 'canceled';
    case 'caller-gone':
    case 'server':
      return outcome === 'no response';
    case 'disk':
      return outcome === 'no response' || (outcome === 'rejected' && error.includes('state log'));
    case 'target-hangs':
    case 'target-full':
      return outcome === 'failed' && targetUsers.includes(action) && error.includes('the backup target');
    case 'client':
    case 'partition':
      return lostNodeExplains(action, result);
    case 'network':
      // A request that arrives twice collides with itself.
      return (
        outcome === 'no response' ||
        (outcome === 'rejected' && busyError.test(error)) ||
        lostNodeExplains(action, result)
      );
  }
}

/** An action of `of` may have these outcomes and errors beside one of `beside`. */
interface Collision {
  readonly of: readonly Action[];
  readonly beside: readonly Action[];
  readonly outcomes: readonly string[];
  readonly error: RegExp;
  readonly inAnyNamespace?: true;
}

const collisions: readonly Collision[] = [
  // It moves every volume of its node, and takes the node away as a destination.
  {
    of: relocations,
    beside: ['drain'],
    outcomes: failures,
    error: /is being moved: wait until|cannot take volume/,
    inAnyNamespace: true,
  },
  // The developer's token is gone.
  { of: actions, beside: ['off-board'], outcomes: failures, error: /ACL token not found/ },
  // The project or its volume is gone.
  {
    of: [...relocations, 'backup', 'scale', 'rollback', 'down', 'purge'],
    beside: ['purge'],
    outcomes: failures,
    error: /is no project|has no (volume|earlier release)|no longer exists|deleted (on node|in the meantime)/,
  },
  { of: ['secret'], beside: ['purge'], outcomes: ['no operation'], error: /^$/ },
  // A volume has one move or restore at a time.
  { of: relocations, beside: relocations, outcomes: ['rejected'], error: busyError },
];

/** Whether something else in a step explains why an action has not had its intended outcome. */
export function isExplained(step: Step, own: Taken, result: Result): boolean {
  const { action, namespace } = own;
  const others = step.actions.filter((each) => each !== own);
  const applies = ({ of, beside, outcomes, error, inAnyNamespace }: Collision): boolean =>
    of.includes(action) &&
    outcomes.includes(result.outcome) &&
    error.test(result.error) &&
    others.some(
      (other) => beside.includes(other.action) && (inAnyNamespace || other.namespace === namespace),
    );
  // A bad release that waits for a lost node stays in the job, and fails the next change of the same service.
  const followsBadRelease =
    ['secret', 'scale'].includes(action) &&
    result.error.includes('unhealthy allocations') &&
    step.disturbances.some((kind) => kind === 'client' || kind === 'partition') &&
    others.some(
      (other) =>
        other.namespace === namespace && ['release-crashing', 'release-unhealthy'].includes(other.action),
    );
  // A scheduled backup is not repeated, unlike a requested one.
  const gaveWay = !step.actions.includes(own) && action === 'backup' && result.error.includes('gave way to');
  return (
    step.disturbances.some((disturbance) => explains(disturbance, action, result)) ||
    // It cuts off a machine, which both projects use.
    (others.some((other) => other.action === 'failover') && lostNodeExplains(action, result)) ||
    (gaveWay && others.some((other) => relocations.includes(other.action))) ||
    followsBadRelease ||
    collisions.some(applies)
  );
}

/** The actions whose rules apply to each kind of operation. The first stands in where the servers have started it. */
const actionsOfKind: Readonly<Record<string, readonly Action[]>> = {
  'project-release': ['release'],
  'project-rollback': ['rollback'],
  'project-scale': ['scale'],
  'project-environment': ['secret'],
  'project-down': ['down', 'purge'],
  backup: ['backup'],
  'backup-run': ['backup'],
  'backup-check': ['backup'],
  'backup-rehearsal': ['backup'],
  'volume-restore': ['restore', 'failover'],
  'volume-move': ['move'],
  'volume-cleanup': ['move'],
  'volume-drain': ['drain'],
  'person-cascade': ['off-board'],
};

/** Returns the actions that may be behind an operation whose ID no caller has learned. */
export function actionsBehind(step: Step, { Kind, Namespace, Starter }: OperationRow): Taken[] {
  const names = actionsOfKind[Kind] ?? [];
  const taken = step.actions.filter(
    ({ action, namespace }) => names.includes(action) && [namespace, ''].includes(Namespace),
  );
  const isScheduled = (Kind === 'backup' || Kind === 'backup-rehearsal') && !Starter;
  if (taken.length > 0 && !isScheduled) return taken;
  return names.slice(0, 1).map((action) => ({ action, namespace: Namespace }));
}
