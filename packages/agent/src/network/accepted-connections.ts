// SPDX-License-Identifier: MPL-2.0
// Counts the TCP connections that the tasks in a network namespace have accepted.

import { mustRun, type RunHostCommand } from './host-command.ts';

/** The states of a connection whose response may still be pending, as `ss` names them. */
const unfinished = new Set(['SYN-RECV', 'ESTAB', 'CLOSE-WAIT']);

const portOf = (address: string): string => address.slice(address.lastIndexOf(':') + 1);

/** Counts the open connections to the listening ports of the network namespace at `path`. */
export async function countAcceptedConnections(
  run: RunHostCommand,
  { path, withLoopback }: { readonly path: string; readonly withLoopback: boolean },
): Promise<number> {
  const output = await mustRun(run, {
    file: 'nsenter',
    args: [`--net=${path}`, 'ss', '-Htan', 'exclude', 'time-wait'],
  });
  const sockets = output.split('\n').map((line) => {
    const [state = '', , , local = ''] = line.trim().split(/\s+/);
    return { state, local };
  });
  const listening = new Set(
    sockets.filter(({ state }) => state === 'LISTEN').map(({ local }) => portOf(local)),
  );
  return sockets.filter(
    ({ state, local }) =>
      unfinished.has(state) &&
      listening.has(portOf(local)) &&
      (withLoopback || !/^\[?((::ffff:)?127\.|::1\])/.test(local)),
  ).length;
}
