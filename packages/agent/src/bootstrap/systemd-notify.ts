// SPDX-License-Identifier: MPL-2.0
// Reports readiness to systemd, for units with `Type=notify`.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Time that `systemd-notify` may take, in milliseconds. */
const systemdNotifyTimeoutMs = 10_000;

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
      await promisify(execFile)('systemd-notify', ['--ready'], {
        env: { NOTIFY_SOCKET, PATH },
        timeout: systemdNotifyTimeoutMs,
      });
  };
}
