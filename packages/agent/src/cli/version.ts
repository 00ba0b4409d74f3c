// SPDX-License-Identifier: MPL-2.0
// Serai's version and the Nomad and Consul versions that it is compatible with.

import { installPaths, readBuildInfo } from '#base';

/** The Nomad version whose API, protocols and files Serai implements. Agents announce it to each other. */
export const nomadVersion = '1.11.3';
/** The Consul version whose API, configuration and commands Serai's built-in service catalog implements. */
export const consulVersion = '1.16.0';

/** Returns the output of `serai version`. Scripts parse its first two lines. */
export function versionText(): string {
  const { version, commit, installed } = readBuildInfo();
  return [
    `Serai v${version}`,
    `Speaks Nomad v${nomadVersion}`,
    ...(commit === '' ? [] : [`Commit ${commit}`]),
    `Installed as ${installed} in ${installPaths.root}`,
  ].join('\n');
}
