// SPDX-License-Identifier: MPL-2.0
// What the actions, disturbances and checks of a month share.

import type { StageSetup } from '../track.ts';
import type { Ledger } from './ledger.ts';
import type { App, Effect } from './model.ts';
import type { Container, Observer } from './observer.ts';
import type { Files } from './project.ts';
import type { Span } from './rows.ts';
import type { Exit, Site } from './site.ts';
import type { Part, Team } from './steps.ts';

/** What the app says about its database. */
export interface Contents {
  readonly address: string;
  readonly rows: readonly number[];
  readonly migrations: readonly { readonly run: string; readonly code: number; readonly done: boolean }[];
}

/** What the outside knows about a team. */
export interface TeamRecord {
  readonly name: Team;
  readonly ledger: Ledger;
  /** The states that its app can be in. */
  apps: readonly App[];
  /** Its last commit without a fatal flaw. */
  files: Files;
  /** As of the end of the last step, if the app ran. */
  contents: Contents | undefined;
  /** Whether a release has failed since the last one that succeeded. */
  hasFailedRelease: boolean;
  /** The people with short-lived tokens who are yet to be off-boarded. */
  readonly contractors: { readonly name: string; readonly expiresAt: number }[];
  /** The backups whose rows have been seen after a restore. */
  readonly restored: Set<string>;
  readonly downtimes: Downtime[];
}

/** A time in which a team's requests may fail. */
interface Downtime {
  readonly from: number;
  to: number;
  /** Whether it needs no alert. */
  readonly isWanted: boolean;
  /** The only machine through which they may fail. */
  readonly ingress?: string | undefined;
}

export interface Scene {
  readonly setup: StageSetup;
  readonly site: Site;
  readonly observer: Observer;
  readonly teams: Readonly<Record<Team, TeamRecord>>;
  /** The secrets that are already reported as being on a disk. */
  readonly exposed: Set<string>;
  /** Returns a number that has not been used. */
  readonly nextNumber: () => number;
  /** As of the end of the last step. */
  containers: readonly Container[];
}

/** What an action or disturbance may do to the apps. Everything else breaks a promise. */
export interface Allowance {
  /** The teams whose requests may fail from its start until the cluster has settled, or `recoveryMs` after its end. */
  readonly stops?: readonly Team[];
  /** The machine that it hits. A team with nothing on it may only lose the requests to its ingress. */
  readonly hits?: string | undefined;
  /** When those requests may begin to fail, if later than its start. */
  readonly stopsFrom?: number;
  /** A machine whose ingress keeps its routes. Stopping instances wait for it only until their drain timeout. */
  readonly staleIngress?: string;
  /** Whether no server runs that could send an alert until its end. */
  readonly isBlackout?: boolean;
  readonly replaces?: (container: Container) => boolean;
  /** A machine that was cut off while its database was restored. What it acknowledged is only in its diverged copy. */
  readonly diverges?: string | undefined;
  /** Whether it may make another command fail. */
  readonly upsets?: (other: Part) => boolean;
}

/** An action or disturbance that is ready to start. */
export interface Prepared extends Allowance {
  /** A disturbance has no exit code. */
  readonly run: () => Promise<Exit | undefined>;
  /** Called after its end. Returns what its observed consequences allow as well. */
  readonly observedAllowance?: (from: number) => Promise<Allowance>;
  readonly effect?: Effect;
  /** If the command must fail, what it must say. */
  readonly mustFail?: RegExp;
  /** Checks an effect that the model doesn't know, after the exit code 0. Returns what is wrong. */
  readonly verify?: (exit: Exit) => Promise<string | false>;
  readonly cleanUp?: () => Promise<unknown>;
}

/** A part of a step that has ended. */
export interface Event extends Omit<Prepared, 'run'>, Span {
  readonly part: Part;
  readonly exit: Exit | undefined;
}

/** Returns the machine that an argument names. */
export async function machineOf({ observer }: Scene, name: string): Promise<string> {
  if (name === 'leader') return `m${/(\d):/.exec(await observer.api<string>('/v1/status/leader'))?.[1]}`;
  if (name !== 'red' && name !== 'blue') return name;
  return (await observer.volumes(name)).find(({ NodeID }) => NodeID)?.NodeName ?? 'm1';
}
