// SPDX-License-Identifier: MPL-2.0
// Keeps "serai up" and "serai join" from opening an agent's existing data with a default configuration.

import { existsSync } from 'node:fs';
import { UsageError } from '#base';
import { agentProcess } from './agent-status.ts';
import { type DataDirLayout, storedRole } from './layout.ts';

type Writer = 'up' | 'join' | 'join -server';

/**
 * Checks that the command `writer` ("serai up" or "serai join") may create a missing serai.hcl in a data directory,
 * which may already hold an agent's state.
 * @throws UsageError that lists the ways to continue
 */
export async function checkNewConfig(
  layout: DataDirLayout,
  confirmed: boolean,
  writer: Writer,
): Promise<void> {
  const role = storedRole(layout);
  if (role === undefined) return;
  const { dataDir, configFile, memberFile } = layout;
  if (await agentProcess(layout))
    throw new UsageError(`an agent is running in ${dataDir}: stop it first, or choose another -data-dir`);
  // A client's data under "serai up" would become a cluster of its own, which stops the client's tasks.
  const writers: readonly Writer[] =
    role === 'client' ? ['join'] : existsSync(memberFile) ? ['up', 'join -server'] : ['up'];
  if (confirmed && writers.includes(writer)) return;
  const commands = writers.map(
    (each) => `serai ${each} -new-config -data-dir=${dataDir}${each === 'up' ? '' : ' <token>@<host>'}`,
  );
  throw new UsageError(
    [
      `${dataDir} holds the state of a ${role}, but ${configFile} is missing. Nothing was changed. Do one of these:`,
      `  - Restore ${configFile} and run "serai up -data-dir=${dataDir}".`,
      '  - If the agent has its own configuration, start it with that: "systemctl start serai" or "serai agent -config=<path>".',
      '  - Write a new file, repeating the flags of the first start (by default, raw_exec is on and the agent listens on all addresses):',
      ...commands.map((command) => `      ${command}`),
      '  - For a new agent, choose another -data-dir.',
    ].join('\n'),
  );
}
