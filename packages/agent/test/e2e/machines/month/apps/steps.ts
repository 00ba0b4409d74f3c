// SPDX-License-Identifier: MPL-2.0
// The text of a step: actions and disturbances that happen together, such as `red.release@second,power=leader+3/40`.
// A part is `[team.]kind[=argument][@laptop][+delay][/duration]`, with times in seconds.

export const teams = ['red', 'blue'] as const;
export type Team = (typeof teams)[number];
export const machineNames = ['m1', 'm2', 'm3'];

const teamActions = {
  release:
    'releases new code; =slow-start, =slow-migration, =crash, =unhealthy, =unhealthy-image or =bad-migration',
  rotate: 'releases new code with new secrets in the files',
  up: 'releases the last good files again; =no-env without .env',
  secret: 'changes a secret in the cluster',
  scale: 'scales the app to =N instances',
  rollback: 'returns to the previous release',
  down: 'stops the project',
  purge: 'deletes the project with its data',
  backup: 'backs up the database',
  restore: 'restores a backup, by preference one that has not been tried',
  move: 'moves the database =1 or =2 machines on',
  rescue: "takes the database's machine away (=power or =cut), and runs the restore that the alert advises",
  'off-board': 'off-boards a colleague; =expired after their token was collected',
  neighbor: "runs a job that tries the other team's database",
};
const clusterActions = {
  drain: 'drains =MACHINE with its volumes',
  credential: 'rotates the =gossip, =sealing or =network key, a =token or the root =ca',
  upgrade: 'replaces the agents one at a time. A run with this step starts with the last release',
};
const teamDisturbances = {
  'kill-cli': "sends =KILL or =INT to the team's commands, and to a drain's",
  sick: 'makes all instances fail their requests and checks',
  hiccup: 'fails one probe of each instance',
};
const clusterDisturbances = {
  agent: 'kills the agent of =MACHINE: m1 to m3, leader, or red or blue for that database',
  power: 'cuts the power of =MACHINE or =all',
  cut: 'cuts the network of =MACHINE',
  forwarding: 'turns off IP forwarding on =MACHINE, as a reload of sysctl files does',
  target: 'makes the backup target =hang or =full',
  gc: 'runs "system gc"',
};
export const kinds = { ...teamActions, ...clusterActions, ...teamDisturbances, ...clusterDisturbances };

export type ActionKind = keyof typeof teamActions | keyof typeof clusterActions;
export type DisturbanceKind = Exclude<keyof typeof kinds, ActionKind>;

export interface Part<Kind = keyof typeof kinds> {
  readonly text: string;
  readonly kind: Kind;
  readonly team: Team | undefined;
  readonly argument: string;
  readonly laptop: 'first' | 'second';
  readonly delayMs: number;
  readonly durationMs: number;
}

export function parsePart(text: string): Part {
  const [, team, kind = '', argument = '', laptop = 'first', delay = 0, duration = 0] =
    /^(?:(red|blue)\.)?([a-z-]+)(?:=([\w-]+))?(?:@(second))?(?:\+(\d+))?(?:\/(\d+))?$/.exec(text) ?? [];
  if (!Object.hasOwn(kinds, kind))
    throw new Error(`"${text}" is not [team.]kind[=argument][@laptop][+delay][/duration] with a known kind`);
  if ((kind in teamActions || kind in teamDisturbances) !== (team !== undefined))
    throw new Error(`"${text}": ${kind} ${team ? 'takes no team' : 'needs a team, red or blue'}`);
  const delayMs = 1_000 * Number(delay);
  const durationMs = 1_000 * Number(duration);
  return { text, kind, team, argument, laptop, delayMs, durationMs } as Part;
}

export const parseStep = (step: string): Part[] => step.split(',').map(parsePart);

export const isAction = (part: Part): part is Part<ActionKind> =>
  part.kind in teamActions || part.kind in clusterActions;

export const isDisturbance = (part: Part): part is Part<DisturbanceKind> => !isAction(part);

export const otherTeam = (team: Team): Team => (team === 'red' ? 'blue' : 'red');

/** Whether a part signals the command of another. */
export const interrupts = (kill: Part, { team, delayMs }: Part): boolean =>
  kill.kind === 'kill-cli' && kill.team === (team ?? kill.team) && kill.delayMs > delayMs;
