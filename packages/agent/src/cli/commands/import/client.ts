// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '#base';
import type { FoundTask } from '#migrate';
import { thisProgram } from '../../agent/run-agent.ts';
import { type Command, UsageError } from '../../command.ts';
import { command as agentCommand, agentFlags, readConfig } from '../agent.ts';
import { undo } from './client-undo.ts';

export const command: Command = {
  usage: 'import client -config=<path> [options]',
  help: `
Takes the tasks of this machine's Nomad client over, and runs an agent for them: the same node, with the same configuration
files and the same data directory. Stop the Nomad agent before; its tasks run on, and keep their processes or containers. What can't be
taken over is named, and nothing is changed, unless -restart says that it may start anew.

To go back, stop the agent, run the same command with -undo, and start Nomad: the tasks run on.

Options are those of "serai agent".`,
  flags: {
    ...agentFlags,
    check: { kind: 'bool', help: 'Say what would happen to each task, and change nothing.' },
    prepare: { kind: 'bool', help: 'Take the tasks over and end: an agent under systemd goes on with them.' },
    restart: { kind: 'bool', help: 'End the tasks that can not be taken over; the agent starts them anew.' },
    undo: { kind: 'bool', help: 'Give the tasks back to Nomad.' },
    hold: { kind: 'text', help: 'Hold the processes that this file names.', hidden: true },
  },
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments, only options');
    const { NomadClientTakeover, runAdopter, startHolder } = await import('#migrate');
    if (flags.has('hold')) {
      await runAdopter(flags.text('hold'), context.clock);
      return 0;
    }
    const { config } = readConfig(context, flags);
    const { dataDir, client } = config;
    if (!client.enabled)
      throw new UsageError('this configuration has no client: set client { enabled = true }');
    const stateDir = client.stateDir || join(dataDir, 'client');
    const checkOnly = flags.bool('check');
    const restart = flags.bool('restart');
    if (flags.bool('undo')) return await undo(context, { config, stateDir, checkOnly, restart });
    if (!existsSync(join(stateDir, 'state.db')) && existsSync(join(stateDir, 'state.db.nomad'))) {
      context.ui.output('The tasks of this machine were taken over before.');
      return checkOnly || flags.bool('prepare') ? 0 : await agentCommand.run(context, flags, []);
    }
    const place = { dataDir, stateDir };
    const { agentOptions, offlineDrivers } = await import('#agent');
    const drivers = offlineDrivers(agentOptions(config, thisProgram), dataDir, systemClock);
    const takeover = await NomadClientTakeover.look(place, drivers);
    const stays = takeover.running.filter(({ problem }) => problem !== undefined);
    for (const task of takeover.running) context.ui.output(lineOf(task, restart));
    if (stays.length > 0 && !restart) {
      context.ui.output(`\n${wayOn(stays, takeover.running.length)}`);
      return 1;
    }
    if (checkOnly) {
      context.ui.output(
        '\nNothing was changed. Without -check the tasks are taken over; -undo gives them back.',
      );
      return 0;
    }
    await startHolder(context, stateDir, takeover);
    await takeover.commit(context.clock.nowMs());
    context.ui.output(
      `\n${takeover.running.length - stays.length} tasks were taken over. To go back, stop this agent, and run this command with -undo.`,
    );
    if (!flags.bool('prepare')) return await agentCommand.run(context, flags, []);
    context.ui.output('Start the agent now: until then nobody looks after them.');
    return 0;
  },
};

function lineOf({ job, task, allocId, driver, pid, problem }: FoundTask, restart: boolean): string {
  const what = `${allocId.slice(0, 8)} ${job}/${task} (${driver}${pid > 0 ? `, pid ${pid}` : ''})`;
  if (problem === undefined) return `  ok   ${what} runs on`;
  return `  ${restart ? 'new ' : 'STOP'} ${what}${restart ? ' starts anew' : ''}: ${problem}`;
}

/** What to do about tasks that can't be taken over. Pure. */
export function wayOn(stays: readonly Pick<FoundTask, 'allocId'>[], count: number): string {
  const allocs = [...new Set(stays.map(({ allocId }) => allocId.slice(0, 8)))];
  return `Nothing was changed: ${stays.length} of ${count} tasks can't be taken over. Start Nomad again, and move them to other nodes:

  serai node eligibility -disable -self
${allocs.map((id) => `  serai alloc stop ${id}`).join('\n')}

Then stop Nomad and repeat this command. "serai node drain -enable -self" moves all tasks of this node. With -restart those that can't be
taken over are ended, and start anew here.`;
}
