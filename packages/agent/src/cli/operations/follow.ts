// SPDX-License-Identifier: MPL-2.0
// Follows an operation that the servers carry out.

import { ApiError, isOperationOpen, machineRebootKind, type Operation, routes } from '@serai/api';
import { retry } from '#base';
import { incompleteExitCode } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { shortId } from '../output/format.ts';
import { ProgressDisplay, type Terminal } from './progress.ts';

/** Milliseconds for which an operation is followed through errors, such as those of a leader change. */
const outageMs = 120_000;
/** Milliseconds for which a reboot is followed through errors. It may reboot the only server. */
const rebootOutageMs = 20 * 60_000;
/** Milliseconds after which a server that does not respond is given up on. */
const responseMs = 10_000;

interface Following {
  readonly operation: Pick<Operation, 'ID' | 'Namespace' | 'Description'> & { readonly Kind?: string };
  readonly display?: ProgressDisplay;
  /** Whether this command only watches. Otherwise Ctrl-C withdraws an operation that is still queued. */
  readonly isWatching?: boolean;
  /** Receives each state that is read, after its lines have been printed. */
  readonly onState?: (operation: Operation) => Promise<void>;
  /** The monotonic time after which the operation is returned although it is open. */
  readonly untilMs?: number;
  /** Precedes each line of the log. An indent by default. */
  readonly prefix?: string;
  /** Whether to print what it waits for also once it has begun. */
  readonly printsWaits?: boolean;
  /** Whether it is a lockout that this command has started. That prints no log, and returns once a person is needed. */
  readonly isLockout?: boolean;
}

/** Prints an operation's log and progress, and returns it once it has ended. The caller reports the outcome. */
export async function followOperation(
  terminal: Terminal,
  api: Api,
  following: Following,
): Promise<Operation> {
  const { operation, display = new ProgressDisplay(terminal) } = following;
  const { ID } = operation;
  try {
    let seen: Operation | undefined;
    for (;;) {
      terminal.signal.throwIfAborted();
      const now = await nextState(terminal, api, seen ?? { ...operation, ModifyIndex: 0 });
      for (const { Number: number, Text, IsWarning } of following.isLockout ? [] : (now.Log ?? []))
        if (number > (seen?.Log?.at(-1)?.Number ?? 0))
          await display.print(IsWarning ? 'error' : 'output', `${following.prefix ?? '    '}${Text}`);
      await following.onState?.(now);

      if (!isOperationOpen(now) || (following.isLockout && now.Needs)) return now;
      if (following.untilMs && terminal.clock.monotonicMs() >= following.untilMs) return now;

      const printsWaits =
        now.Status === 'queued' || now.Needs || following.isLockout || following.printsWaits;
      if (printsWaits && now.WaitingFor !== '' && now.WaitingFor !== seen?.WaitingFor)
        await display.print('output', `    Waiting for ${now.WaitingFor}`);
      if (now.Advice && now.Advice !== seen?.Advice) await display.print('output', `    ${now.Advice}`);
      await display.show(now.Progress ?? [], ID, activityOf(now));
      seen = now;
    }
  } catch (error) {
    throw await lostTrack(terminal, api, following, error);
  } finally {
    await display.clear(ID);
  }
}

/** Returns the error for an operation that is no longer followed. After Ctrl-C, it withdraws one that is still queued. */
async function lostTrack(terminal: Terminal, api: Api, following: Following, error: unknown): Promise<Error> {
  const { operation } = following;
  const { ID, Description } = operation;
  const scope = operation.Namespace ? `-namespace=${operation.Namespace} ` : '';
  const advice = following.isLockout
    ? 'Run this command again to follow it'
    : `Follow it with "serai operation follow ${scope}${shortId(ID)}", or cancel it with "serai operation cancel ${scope}${shortId(ID)}"`;

  if (!terminal.signal.aborted)
    return new Error(
      `Lost track of the ${Description}, which may continue: ${(error as Error).message}. ${advice}`,
      { cause: error },
    );
  if (!following.isWatching && !following.isLockout && (await withdraw(terminal, api, operation)))
    return new Error(`Interrupted. The ${Description} had not begun, and was withdrawn`);
  return new Error(`Interrupted. The ${Description} continues. ${advice}`);
}

/** Describes what an open operation is doing. */
export function activityOf({ Status, WaitingFor, Steps, Position }: Operation): string {
  if (WaitingFor !== '') return `Waiting for ${WaitingFor}`;
  return Status === 'running' ? (Steps?.[Position]?.Description ?? '') : '';
}

const indented = (lines: readonly string[]): string => lines.map((line) => `\n    ${line}`).join('');

/** Describes how an operation has ended. */
export function outcomeOf({ Description, Status, Error: error, UndoError, IsPartial }: Operation): string {
  if (Status === 'succeeded' && IsPartial)
    return `The ${Description} has ended, but not everything is in effect: see its warnings`;
  if (Status === 'succeeded') return `The ${Description} succeeded`;
  const detail = error.includes('\n') ? indented(error.split('\n')) : ` ${error}`;
  const outcome = `The ${Description} ${Status === 'canceled' ? 'was canceled' : 'failed'}:${detail}`;
  return UndoError === '' ? outcome : `${outcome}\nIt could not be undone: ${UndoError}`;
}

/** Returns the exit code for an operation that has ended. */
export function exitCodeOf({ Status, IsPartial }: Operation): number {
  if (Status !== 'succeeded') return 1;
  return IsPartial ? incompleteExitCode : 0;
}

/** Prints how an operation has ended, and returns the exit code. */
export function reportOutcome({ ui }: Pick<Terminal, 'ui'>, ended: Operation): number {
  const code = exitCodeOf(ended);
  ui[code === 0 ? 'output' : 'error'](`==> ${outcomeOf(ended)}`);
  return code;
}

/** Fetches an operation, retrying through outages. It blocks only briefly, since progress changes without a commit. */
function nextState(
  terminal: Terminal,
  { client }: Api,
  { ID, Namespace, Kind, ModifyIndex }: Following['operation'] & Pick<Operation, 'ModifyIndex'>,
): Promise<Operation> {
  const options = { namespace: Namespace || 'default', index: ModifyIndex, wait: '500ms' };
  const when = (error: unknown): boolean =>
    !(error instanceof ApiError) || error.status >= 500 || error.status === 429;
  const forMs = Kind === machineRebootKind ? rebootOutageMs : outageMs;
  return retry(terminal, { everyMs: 500, forMs, when }, () =>
    withResponseTimeout(terminal, (late) =>
      client.value(routes.operation.get, {
        params: { id: ID },
        options,
        signal: AbortSignal.any([late, terminal.signal]),
      }),
    ),
  );
}

/** Cancels an operation if it is still queued, and returns whether it was. */
async function withdraw(
  terminal: Terminal,
  { client }: Api,
  { ID, Namespace }: Following['operation'],
): Promise<boolean> {
  const request = {
    params: { id: ID },
    query: { if_queued: true },
    options: { namespace: Namespace || 'default' },
  };
  return await withResponseTimeout(terminal, (signal) =>
    client.value(routes.operation.cancel, { ...request, signal }),
  ).then(
    ({ Status }) => Status === 'queued',
    () => false,
  );
}

async function withResponseTimeout<T>(
  { clock }: Terminal,
  send: (late: AbortSignal) => Promise<T>,
): Promise<T> {
  const late = new AbortController();
  const timer = clock.after(responseMs, () => late.abort(new Error('the server did not respond')));
  return await send(late.signal).finally(() => timer.cancel());
}
