// SPDX-License-Identifier: MPL-2.0
// Serai's version and the Nomad and Consul versions that it is compatible with.

import { installPaths, readBuildInfo } from '#base';

/** Version of Nomad's API, protocols and files that this one implements; agents announce it to each other. */
export const nomadVersion = '1.6.5';
/** Version of Consul’s API, configuration and commands that the catalog implements. */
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
