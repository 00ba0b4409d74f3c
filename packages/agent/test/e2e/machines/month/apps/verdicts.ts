// SPDX-License-Identifier: MPL-2.0
// Judges the exit codes and restarts of one step.

import { lostNodeErrors } from '../../../../sim/projects/lost-node-errors.ts';
import type { Finding } from '../track.ts';
import { type App, apply, type Change } from './model.ts';
import type { Container } from './observer.ts';
import { overlaps } from './rows.ts';
import type { Allowance, Event } from './scene.ts';
import { commandSeconds, type Exit } from './site.ts';
import type { Part } from './steps.ts';

/** How long after the end of a fault or an announced stop requests and commands may still fail. In milliseconds. */
export const recoveryMs = 90_000;

/** Returns the other parts of a step that may have interrupted a command. */
const upsetsOf = (event: Event, step: readonly Event[]): Event[] =>
  step.filter(
    (other) =>
      other !== event &&
      overlaps({ from: other.from, to: other.to + recoveryMs }, event) &&
      other.upsets?.(event.part),
  );

export const isUpset = (event: Event, step: readonly Event[]): boolean => upsetsOf(event, step).length > 0;

/** Whether a command has done its work, even if a service is not ready or a lost node may still run containers. */
const isDone = ({ code, output }: Exit): boolean =>
  code === 0 || (code === 2 && /not everything is in effect|containers may keep running/.test(output));

/** Whether a command has failed without a fault that could have interrupted it halfway. */
export const isRefused = (event: Event, step: readonly Event[]): boolean =>
  event.exit !== undefined && Boolean(event.exit.code) && !isDone(event.exit) && !isUpset(event, step);

/** The errors that say that a server or node is gone. */
const lostAgentErrors = [
  /cannot reach the agent|No cluster leader|its outcome is unknown|disconnected during the upload/,
  /is not the leader or is stopping|agent is shutting down|this server is stopping/,
  /rpc error: (EOF|failed to get conn)|ECONNRESET|connection reset|stream closed|session shutdown|no sign of life/,
  /node \S+: (the connection to it was lost|it stopped responding)|(node \S+|: it) is (disconnected|initializing)/,
  /its containers have not exited|have not stopped yet/,
  ...lostNodeErrors,
];
/** What a command says if the model refuses it too. */
const nothingToChangeError = /has no earlier release|there is no project "shop"|Error reading variable/;

/** Whether a command has failed in a way that this fault causes. */
function isSymptom({ kind, argument }: Part, { code, output }: Exit): boolean {
  // After SIGINT, a command may exit without a message.
  if (kind === 'kill-cli') return argument === 'INT' || code === 137;
  // The lines before the last heading are progress.
  const error = output.split(/^==> /m).at(-1) ?? '';
  if (kind === 'forwarding')
    return error.includes('"migrate" did not complete') && output.includes('no connection to the server');
  if (kind === 'target') return error.includes('the backup target');
  return lostAgentErrors.some((pattern) => pattern.test(error));
}

/** The failures that a concurrent action explains: the failed part, the other part, and the output. */
const conflicts: readonly (readonly [string, string, RegExp])[] = [
  ['move restore', 'move restore drain', /is being (moved|restored): wait until/],
  [
    'move',
    'move drain',
    /cannot take .*: (the volume is already there|it is about to be drained|it is not eligible)/,
  ],
  ['backup', 'down purge up release', /task db had to stop|the dump_command of task db exited/],
  ['scale rollback down purge', 'purge', /there is no project "shop"/],
  [
    'backup move restore',
    'purge',
    /no longer exists|No volume with the ID or name|is not on a node that is ready|deleted in the meantime/,
  ],
  ['restore', 'up release', /a job has created volume \S+ again/],
  ['move', 'restore', /gave way to the restore/],
  ['backup move restore', 'purge', /is being deleted on node/],
  ['secret', 'purge', /Error reading variable/],
  ['secret', 'secret release rotate rollback up', /Check-and-Set conflict/],
  ['release rotate up', 'purge', /a layer of the image was deleted during the push/],
];

function isConflict(event: Event, step: readonly Event[]): boolean {
  const { part, exit } = event;
  const others = step.filter(
    (other) => other !== event && other.exit && (other.part.team ?? part.team) === part.team,
  );
  const names = (list: string, { kind }: Part): boolean => list.split(' ').includes(kind);
  return conflicts.some(
    ([failed, beside, output]) =>
      names(failed, part) &&
      others.some((other) => names(beside, other.part)) &&
      output.test(exit?.output ?? ''),
  );
}

/** Whether a rollback says that it had nothing left to do, and a release has in fact failed beside it. */
const isPrecededRollback = ({ effect, exit }: Event, own: readonly Event[]): boolean =>
  effect?.kind === 'rollback' &&
  exit?.output.includes('already runs release') === true &&
  own.some(
    ({ part, mustFail, exit: other }) =>
      ['release', 'rotate', 'up'].includes(part.kind) &&
      other &&
      other.code !== 0 &&
      other.from < exit.to &&
      (mustFail || /rolling back|canceled/i.test(other.output)),
  );

/** An agent that is back this soon keeps its node ready. In milliseconds. */
export const briefMs = 5_000;

const sparesOperations = ({ kind, argument, durationMs }: Part): boolean =>
  (kind === 'kill-cli' && argument === 'KILL') || (kind === 'agent' && durationMs <= briefMs);

/** Returns what the commands of a step did to a team's app. One that failed without a disturbance did nothing. */
export function changesOf(team: string, step: readonly Event[], settledAt: number): Change[] {
  const own = step.filter(({ part }) => part.team === team);
  return own.flatMap((event) => {
    const { effect, exit } = event;
    if (!effect || !exit || isPrecededRollback(event, own)) return [];
    if (isDone(exit)) return { effect, span: { from: exit.from, to: exit.to }, isCertain: true };
    const upsets = upsetsOf(event, step);
    if (upsets.length === 0) return [];
    // Once the servers have begun, they need neither the command nor the same leader.
    const hasBegun = /^ +(web|migrate): (starting|running)|^==> Started the/m.test(exit.output);
    const isCertain = hasBegun && upsets.every(({ part }) => sparesOperations(part));
    const change: Change = { effect, span: { from: exit.from, to: settledAt }, isCertain };
    // A purge that can't reach the volume's machine has stopped the project.
    return effect.kind === 'purge' ? [change, { ...change, effect: { kind: 'down' } }] : change;
  });
}

/** `before` has the states of the command's app at the start of the step. */
export function wrongExit(event: Event, step: readonly Event[], before: readonly App[]): Finding | undefined {
  const { exit, effect, part, mustFail } = event;
  if (!exit) return undefined;
  const said = exit.output.split('\n').slice(-3).join(' | ');
  if (exit.to - exit.from >= commandSeconds * 1_000)
    return { promise: 'ends', text: `${part.text} did not end: ${said}` };
  if (isDone(exit)) return mustFail ? { promise: 'effect', text: `${part.text} exited with 0` } : undefined;
  const isExplained =
    mustFail?.test(exit.output) ||
    upsetsOf(event, step).some((fault) => isSymptom(fault.part, exit)) ||
    (effect &&
      nothingToChangeError.test(exit.output) &&
      before.some((app) => apply(app, effect, exit).length === 0)) ||
    isConflict(event, step);
  return isExplained
    ? undefined
    : { promise: 'works', text: `${part.text} exited with ${exit.code}: ${said}` };
}

/** Returns the containers that are gone although no part of the step may replace them. */
export function wronglyReplaced(
  before: readonly Container[],
  after: readonly Container[],
  step: readonly Allowance[],
): Container[] {
  return before.filter(
    (old) => !after.some(({ id }) => id === old.id) && !step.some(({ replaces }) => replaces?.(old)),
  );
}
