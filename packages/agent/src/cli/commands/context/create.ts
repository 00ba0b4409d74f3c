// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { agentEnvironment, describeAgent, type KnownAgent, layoutOf, testLeafTtlMs } from '#bootstrap';
import { compileConfig, loadConfig, systemNetwork } from '#config';
import { saveAgentContext } from '../../agent/save-context.ts';
import { type Command, type CommandContext, UsageError } from '../../command.ts';
import type { Flags } from '../../flags.ts';
import { agentFlags, contextCommand, flagValues } from '../agent.ts';

export const command: Command = {
  usage: 'context create [options of the agent]',
  help: `
Lets commands of this user reach the server that runs on this machine, where "serai agent" started it and its certificates come
from the cluster's own CA (tls.auto or auto_encrypt). Give the options that the agent was given: -config=/etc/nomad.d, say.

It makes a certificate for commands and, with ACLs, the first token, and saves both in ~/.config/serai, or the directory that
SERAI_CONTEXT names. Where the first token was made before: NOMAD_TOKEN=<a management token> serai context create … "serai up"
does all this by itself.`,
  flags: agentFlags,
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes the options of the agent and no arguments');
    const agent = configuredAgent(context, flags);
    const { config } = agent;
    if (agent.role !== 'server')
      throw new UsageError('this agent is no server: run the command on the machine of one');
    if (!agent.files)
      throw new UsageError(
        `this agent speaks plain HTTP, so commands need no more than NOMAD_ADDR=${agent.address}`,
      );
    if (!agent.ownCa)
      throw new UsageError(
        `the certificates of this agent come from files, not from a CA that it has itself. Make one for commands where the CA's key is, "serai tls cert create -cli -ca ${config.tls.caFile}", then set NOMAD_ADDR=${agent.address} NOMAD_CACERT=${config.tls.caFile} NOMAD_CLIENT_CERT and NOMAD_CLIENT_KEY`,
      );
    if (!existsSync(agent.files.caCert))
      throw new UsageError(
        `no server has started with this configuration yet: ${agent.files.caCert} is not there. Start it ("serai agent" with the same options), then run this command again`,
      );
    const again = contextCommand(flags);
    const directory = await saveAgentContext(context, layoutOf(config.dataDir), agent, again);
    if (directory === undefined) return 1;
    context.ui.output(`Commands now go to ${agent.address}: ${directory}/context.json`);
    return 0;
  },
};

function configuredAgent({ env }: CommandContext, flags: Flags): KnownAgent {
  const raw = loadConfig({
    paths: flags.list('config'),
    flags: flagValues(flags),
    environment: agentEnvironment(env),
  });
  const { config } = compileConfig(raw, { network: systemNetwork(), minLeafTtlMs: testLeafTtlMs(env) });
  return { ...describeAgent(config, layoutOf(config.dataDir)), warnings: [] };
}
