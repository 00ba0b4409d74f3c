// SPDX-License-Identifier: MPL-2.0
// The oldest release whose agents may take part in a cluster. Older ones ignore what they don't know, such as a task's
// confinement. Their stored data still opens: see state/migrations.

import { type Node, seraiVersion } from '@serai/api';
import { compareDottedVersions } from '#base';

const oldestRelease = '0.6.0';

/** The fix for an agent that is refused. */
export const upgradeAdvice = `upgrade it to ${oldestRelease} first, or stop all agents and upgrade them at once`;

/** Returns why an agent is refused, to follow its name in a sentence. Nomad's agents have no such version, and pass. */
export function versionProblem(version: string | undefined): string | undefined {
  const isTooOld = version && compareDottedVersions(version, oldestRelease) < 0;
  return isTooOld ? `runs Serai ${version}, but the cluster needs ${oldestRelease} or later` : undefined;
}

/** Returns why the agent that last registered a node is refused. */
export const nodeVersionProblem = (node: Node): string | undefined => versionProblem(seraiVersion(node));
