// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { writeFileAtomic } from '#base';
import { systemNetwork } from '#config';
import { makeDataDirectory, serverFileText } from '../cluster/agent-file.ts';
import { beginAttempt } from '../cluster/attempt.ts';
import { runInForeground } from '../cluster/foreground.ts';
import { newGossipKey } from '../cluster/gossip-key.ts';
import { readAgent } from '../cluster/known-agent.ts';
import { type Layout, layoutOf, ownDataDirectory } from '../cluster/layout.ts';
import {
  dataDirFlag,
  givenPlaceFlags,
  hasRoomForCatalog,
  placeFlags,
  placeOf,
  startFlags,
  uiAddressOf,
  uiPortFlag,
} from '../cluster/place-flags.ts';
import { saveAgentContext } from '../cluster/saved.ts';
import { startAgent } from '../cluster/start-agent.ts';
import { nextSteps, summaryText } from '../cluster/summary.ts';
import { systemdUnit } from '../cluster/systemd-unit.ts';
import { type Command, type CommandContext, UsageError } from '../command.ts';
import { connect } from '../connection/api.ts';
import { apiFlags } from '../connection/settings.ts';
import { soundContext } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';
import { nodeOffers } from '../sections/node-offers.ts';

export const command: Command = {
  usage: 'up [options]',
  help: `
Makes a secured cluster of one machine and runs it in the background: a CA of its own, certificates that renew themselves,
TLS on every port with certificates on both sides, an agent that is server and client. Then it saves what commands need to
reach it (~/.config/serai, or the directory that SERAI_CONTEXT names), so that each later command just works.

The settings go into serai.hcl in the data directory, once; from then on that file counts and may be changed. Called again
it starts what was stopped, or says what runs; without -data-dir that is the agent that commands go to. "serai join-token create"
gives a token with which other machines join, "serai down" stops the agent.`,
  usesApi: false,
  flags: {
    ...dataDirFlag,
    ...placeFlags,
    ...uiPortFlag,
    'no-client': { kind: 'bool', help: 'Only a server: no tasks run on this machine.' },
    ...startFlags,
  },
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const isRoot = process.getuid?.() === 0;
    const saved = soundContext(context.env)?.dataDir;
    const layout = layoutOf(ownDataDirectory(flags.text('data-dir'), { ...context, isRoot }, saved));
    const forget = await prepare(context, flags, layout);
    return await start(context, flags, { layout, forget });
  },
};

interface Place {
  readonly layout: Layout;
  /** The agent never ran: what was written for it goes. */
  readonly forget: () => Promise<void>;
}

/** Writes the configuration unless there is one. */
async function prepare(context: CommandContext, flags: Flags, layout: Layout): Promise<Place['forget']> {
  if (existsSync(layout.configFile)) {
    const ignored = givenPlaceFlags(flags, ['no-client', 'ui-port']).map((name) => `-${name}`);
    if (ignored.length > 0) {
      context.ui.warn(
        `==> ${layout.configFile} is there already and counts; not looked at: ${ignored.join(', ')}. Change the file instead.`,
      );
    }
    return async () => {};
  }
  const place = placeOf(flags, systemNetwork());
  const forget = await beginAttempt(layout);
  await makeDataDirectory(layout);
  const file = {
    ...place,
    client: !flags.bool('no-client'),
    gossipKey: newGossipKey(),
    uiAddress: uiAddressOf(flags, place),
    catalog: await hasRoomForCatalog(place),
  };
  await writeFileAtomic(layout.configFile, serverFileText(file, layout));
  return forget;
}

/** A server that does not know who signed a certificate ends the connection without a word: by a reset, if it had not read all. */
export const hintOf = (waitsFor: string): string =>
  /EOF|ECONNRESET|EPIPE/.test(waitsFor)
    ? '\nA server that runs does so when the CA was replaced meanwhile: then let this machine join again, "serai join <token>@<host>"'
    : '';

async function start(context: CommandContext, flags: Flags, { layout, forget }: Place): Promise<number> {
  const { ui } = context;
  const agent = readAgent(layout, context.env);
  for (const warning of agent.warnings) ui.warn(`==> WARNING: ${warning}`);
  if (flags.bool('systemd')) {
    ui.output(systemdUnit(layout, context.program ?? 'serai').trimEnd());
    return 0;
  }
  if (flags.bool('foreground')) return await runInForeground(context, layout, { agent });
  const running = await startAgent(context, layout, agent).catch(async (error: unknown) => {
    await forget();
    throw error;
  });
  if (running.waitsFor !== undefined) {
    const others = agent.config.server.enabled
      ? 'the other servers of its region: start them, too'
      : `the servers of its region: ${running.waitsFor}${hintOf(running.waitsFor)}`;
    ui.output(`==> The agent runs in the background (pid ${running.process.pid}) and waits for ${others}`);
    return 0;
  }
  const saved = await saveAgentContext(context, layout, agent);
  ui.output(running.ranBefore ? '==> The agent runs already\n' : '==> The agent runs in the background\n');
  ui.output(summaryText({ agent, layout, running, context: saved }));
  if (saved !== undefined) {
    const offers = await nodeOffers(connect(context, flags.over(apiFlags)), running.readiness.nodeId);
    if (offers !== '') ui.output(`\n${offers}`);
    ui.output(`\n${nextSteps}`);
  }
  return 0;
}
