// SPDX-License-Identifier: MPL-2.0
// `import client -undo`: Nomad's client finds its tasks again.

import { join } from 'node:path';
import { nullLogger, systemClock } from '#base';
import type { CompiledConfig } from '#config';
import type { HeldTask } from '#migrate';
import { thisProgram } from '../../agent/run-agent.ts';
import type { CommandContext } from '../../command.ts';

export interface UndoOptions {
  readonly config: CompiledConfig;
  readonly stateDir: string;
  readonly checkOnly: boolean;
  /** tasks that Nomad does not know may end */
  readonly restart: boolean;
}

export async function undo(context: CommandContext, options: UndoOptions): Promise<number> {
  const { config, stateDir, checkOnly, restart } = options;
  const { ui } = context;
  const { NomadReturn, endHolder } = await import('#migrate');
  const { dataDir } = config;
  const place = { dataDir, stateDir };
  using back = await NomadReturn.look(place);
  for (const task of back.running) ui.output(lineOf(task, restart));
  const own = back.running.filter(({ isNomads }) => !isNomads).length;
  if (own > 0 && !restart) {
    ui.output(
      `\nNothing was changed: ${own} of ${back.running.length} tasks were started since the takeover. With -restart they end, and Nomad starts them anew.`,
    );
    return 1;
  }
  if (checkOnly) {
    ui.output('\nNothing was changed. Without -check the tasks are given back.');
    return 0;
  }
  await endHolder(context, stateDir);
  const { agentOptions, endLeftTasks, offlineDrivers } = await import('#agent');
  const agent = agentOptions(config, thisProgram);
  await back.commit({
    drivers: offlineDrivers(agent, dataDir, systemClock),
    allocRoot: agent.client?.allocDir ?? join(dataDir, 'alloc'),
    cleanUp: () => endLeftTasks({ dataDir, clock: systemClock, log: nullLogger }),
  });
  ui.output('\nThe tasks are given back. Start Nomad now: until then nobody looks after them.');
  return 0;
}

function lineOf({ allocId, job, task, driver, pid, isNomads }: HeldTask, restart: boolean): string {
  const what = `${allocId.slice(0, 8)} ${job}/${task} (${driver}${pid > 0 ? `, pid ${pid}` : ''})`;
  if (isNomads) return `  ok   ${what} runs on`;
  return `  ${restart ? 'new ' : 'STOP'} ${what}: Nomad does not know it`;
}
