// SPDX-License-Identifier: MPL-2.0
// Talks to systemd through its commands.

import { existsSync } from 'node:fs';
import { AppError, mustRunProgram, type ProgramError, runProgram } from '#base';

/** Time that `systemd-notify` may take, in milliseconds. */
const systemdNotifyTimeoutMs = 10_000;

/** Time that a query may take, in milliseconds. A start or stop is limited by the unit's own timeouts instead. */
const queryTimeoutMs = 30_000;
/** Number of a process's last lines that are read from the journal. */
const maxJournalLines = 200;

/** Whether systemd is this machine's init system, as sd_booted(3) decides. */
export const hasSystemd = (): boolean => existsSync('/run/systemd/system');

/** Runs systemctl and returns its output. @throws AppError with its message */
export async function systemctl(...args: readonly string[]): Promise<string> {
  try {
    return (await mustRunProgram('systemctl', args)).stdout;
  } catch (error) {
    const { stderr, message } = error as ProgramError;
    throw new AppError('unavailable', `systemctl ${args.join(' ')} failed: ${stderr?.trim() || message}`);
  }
}

/** Returns properties of a unit, as `systemctl show` prints them. */
export async function unitProperties(
  unit: string,
  names: readonly string[],
): Promise<Record<string, string>> {
  const lines = (await systemctl('show', `--property=${names.join()}`, unit)).split('\n');
  return Object.fromEntries(lines.map((line) => [line.split('=', 1)[0], line.slice(line.indexOf('=') + 1)]));
}

/** Runs a command that only reports, and returns its output whatever its exit code. */
function query(command: string, args: readonly string[]): Promise<string> {
  return runProgram(command, args, { timeoutMs: queryTimeoutMs }).then(
    ({ stdout }) => stdout,
    () => '',
  );
}

/** Returns the last output of a service's process. */
export async function outputOf(pid: number): Promise<string> {
  await query('journalctl', ['--sync']);
  return await query('journalctl', [
    '--quiet',
    '--boot',
    '--output=cat',
    `--lines=${maxJournalLines}`,
    `_PID=${pid}`,
  ]);
}

/** logind's reply to `ListInhibitors`. Each entry begins with what it inhibits, who, why, and its mode. */
interface InhibitorList {
  readonly data: readonly [readonly (readonly string[])[]];
}

/** Returns the program that blocks a shutdown, and why, or ''. `listing` is what `busctl` prints, if logind runs. */
export function shutdownInhibitor(listing: string): string {
  const [all] = listing === '' ? [[]] : (JSON.parse(listing) as InhibitorList).data;
  const found = all.find(
    ([what, , , mode]) => what?.split(':').includes('shutdown') && mode?.startsWith('block'),
  );
  return found ? `${found[1]} blocks the reboot: ${found[2]}` : '';
}

/** Lists logind's inhibitors. `systemctl reboot` ignores them for root, or else also refuses while anyone is logged in. */
export function listInhibitors(): Promise<string> {
  const manager = ['org.freedesktop.login1', '/org/freedesktop/login1', 'org.freedesktop.login1.Manager'];
  return query('busctl', ['--json=short', 'call', ...manager, 'ListInhibitors']);
}

/** Whether the machine is rebooting or powering off. */
export async function isMachineShuttingDown(): Promise<boolean> {
  return hasSystemd() && (await query('systemctl', ['is-system-running'])).trim() === 'stopping';
}

/**
 * Takes systemd's notification socket out of the environment, so that etcd and container runtimes cannot report in the
 * agent's place. Returns a function that reports readiness, and does nothing without the socket.
 *
 * Node has no datagram Unix sockets. Run by root, `systemd-notify` sends with its parent's PID, as `NotifyAccess=main` needs.
 */
export function takeSystemdNotifier(env: NodeJS.ProcessEnv): () => Promise<void> {
  const { NOTIFY_SOCKET, PATH } = env;
  delete env['NOTIFY_SOCKET'];
  return async () => {
    if (NOTIFY_SOCKET)
      await mustRunProgram('systemd-notify', ['--ready'], {
        env: { NOTIFY_SOCKET, PATH },
        timeoutMs: systemdNotifyTimeoutMs,
      });
  };
}
