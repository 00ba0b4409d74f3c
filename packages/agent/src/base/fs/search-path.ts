// SPDX-License-Identifier: MPL-2.0
// Where the agent looks for the host's commands.

/** System binary directories, which the agent's PATH may lack. */
const systemDirectories = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Returns the `PATH` for commands of the host: the agent's, followed by the system directories. */
export function commandSearchPath(): string {
  const directories = `${process.env['PATH'] ?? ''}:${systemDirectories}`.split(':');
  return [...new Set(directories.filter((directory) => directory !== ''))].join(':');
}
