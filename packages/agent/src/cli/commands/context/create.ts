// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { UsageError } from '#base';
import { agentEnvironment, dataDirLayout, describeAgent, type LocalAgent, testLeafTtlMs } from '#bootstrap';
import { compileConfig, loadConfig, systemNetwork } from '#config';
import { saveAgentContext } from '../../agent/save-context.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import type { Flags } from '../../flags.ts';
import { agentFlags, agentFlagValues } from '../agent.ts';

/** The `serai context create` command. */
export const command = defineCommand({
  usage: 'context create [options of the agent]',
  help: `
Configures the CLI to connect to the server on this machine. Use it for a server started with "serai agent" whose
certificates come from the built-in CA (tls.auto or auto_encrypt). Pass the same options as to the agent, such as
-config=/etc/nomad.d.

The context, in ~/.config/serai or SERAI_CONTEXT, points to the server's certificate and, with ACLs, to its machine
token, which the running server then keeps in memory. From then on, only that token can run "serai acl bootstrap".
"serai up" does all of this automatically.`,
  flags: agentFlags,
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes the options of the agent and no arguments');
    const agent = configuredAgent(context, flags);
    const { config } = agent;
    if (agent.role !== 'server')
      throw new UsageError('this agent is not a server: run the command on a server');
    if (!agent.files)
      throw new UsageError(`this agent uses plain HTTP, so the CLI needs only NOMAD_ADDR=${agent.address}`);
    if (!agent.ownCa)
      throw new UsageError(
        `the certificates of this agent come from files, not from the built-in CA. On the machine with the CA key, run "serai tls cert create -cli -ca ${config.tls.caFile}", then set NOMAD_ADDR=${agent.address} NOMAD_CACERT=${config.tls.caFile} NOMAD_CLIENT_CERT and NOMAD_CLIENT_KEY`,
      );
    if (!existsSync(agent.files.caCert))
      throw new UsageError(
        `no server has started with this configuration yet: ${agent.files.caCert} does not exist. Start it ("serai agent" with the same options), then run this command again`,
      );
    const directory = await saveAgentContext(context, dataDirLayout(config.dataDir), agent, 'create');
    if (directory === undefined) return 1;
    context.ui.output(`Commands now go to ${agent.address}: ${directory}/context.json`);
    return 0;
  },
});

function configuredAgent({ env }: CommandContext, flags: Flags<'config'>): LocalAgent {
  const raw = loadConfig({
    paths: flags.list('config'),
    flags: agentFlagValues(flags),
    environment: agentEnvironment(env),
  });
  const { config } = compileConfig(raw, { network: systemNetwork(), minLeafTtlMs: testLeafTtlMs(env) });
  return { ...describeAgent(config, dataDirLayout(config.dataDir)), warnings: [] };
}
