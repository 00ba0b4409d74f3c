// SPDX-License-Identifier: MPL-2.0

import { type BackgroundAgent, type DataDirLayout, hasLeftCluster, wasRemovedFromCluster } from '#bootstrap';

/** A former server has left its cluster, and needs the servers to admit it, as a client does. */
type Role = 'client' | 'server' | 'former-server' | 'removed-server';

/** Returns what a server's data directory records about its membership. */
export function serverRole(layout: DataDirLayout): Role {
  if (wasRemovedFromCluster(layout)) return 'removed-server';
  return hasLeftCluster(layout) ? 'former-server' : 'server';
}

/**
 * Explains why an agent that `serai up` left running is not ready. Waiting for servers that are down is not a failure,
 * because machines start in any order. An agent that does not finish starting, or that the servers reject, is one.
 */
export function describeUnreadyAgent(
  { process, waitsFor = '', isStarting }: Pick<BackgroundAgent, 'process' | 'waitsFor' | 'isStarting'>,
  { dataDir, logFile }: Pick<DataDirLayout, 'dataDir' | 'logFile'>,
  role: Role,
): { readonly text: string; readonly failed: boolean } {
  const running = `==> The agent is running in the background (pid ${process.pid})`;
  if (role === 'removed-server') {
    const text = `${running}, but this server was removed from its cluster
Run "serai reset -data-dir=${dataDir}", and join it again. Its host volumes are kept.`;
    return { text, failed: true };
  }
  if (isStarting) return { text: `${running} but is not ready: ${waitsFor}\nSee ${logFile}`, failed: true };
  if (role === 'server') {
    const text = `${running}, and is still starting or waiting for the other servers of its region\nStart any that are down, and run this command again to keep waiting. If it stays unready, see ${logFile}, or the latest reason:\n  ${waitsFor}`;
    return { text, failed: false };
  }
  // A server closes the connection of a client that it does not trust without an explanation.
  if (!/EOF|ECONNRESET|EPIPE/.test(waitsFor))
    return { text: `${running} and waiting for the servers of its region: ${waitsFor}`, failed: false };
  const text = `${running}, but the servers close its connections: ${waitsFor}
If they are running, look for this node in "serai cert list" on a server:
  revoked:       run "serai reset -data-dir=${dataDir}", and join as a new node
                 with the flags of the first join, such as -raw-exec=false
  root removed:  the CA was replaced; rejoin with "serai join <token>@<host>"`;
  return { text, failed: true };
}
