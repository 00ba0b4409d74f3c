// SPDX-License-Identifier: MPL-2.0

import type { StartCheck } from '#agent';
import { AppError, systemClock } from '#base';
import { type CompiledConfig, checkConfig, loadConfig, systemNetwork } from '#config';
import { formatDiagnostics } from '#hcl';
import { thisProgram } from '../../agent/run-agent.ts';
import { type Command, UsageError } from '../../command.ts';

export const command: Command = {
  usage: 'config validate <path> [<path>...]',
  help: `
Checks agent configuration files and directories as the agent would read them together, and what they name: certificates and
keys, the data directory. Exits with 0 when an agent would start with them here, with 1 when not. What only this user may not read is
a warning.`,
  flags: {},
  usesApi: false,
  run: async (context, _flags, args) => {
    if (args.length === 0) throw new UsageError('Must specify at least one config file or directory');
    const raw = loadConfig({ paths: args, environment: context.env });
    const { config, errors, warnings } = checkConfig(raw, { network: systemNetwork() });
    if (warnings.length > 0) context.ui.warn(formatDiagnostics(warnings));
    if (errors.length > 0) {
      context.ui.error(formatDiagnostics(errors));
      return 1;
    }
    const found = config ? await startProblems(config) : { errors: [], warnings: [] };
    for (const warning of found.warnings) context.ui.warn(warning);
    for (const error of found.errors) context.ui.error(`The agent would not start: ${error}`);
    if (found.errors.length > 0) return 1;
    context.ui.output('Configuration is valid!');
    return 0;
  },
};

/** The agent may run as another user, who may read more. */
const ofThisUser = /EACCES|this user may not/;

async function startProblems(config: CompiledConfig): Promise<StartCheck> {
  const { agentOptions, checkStart } = await import('#agent');
  try {
    const { errors, warnings } = await checkStart(agentOptions(config, thisProgram), systemClock);
    return {
      errors: errors.filter((each) => !ofThisUser.test(each)),
      warnings: [...warnings, ...errors.filter((each) => ofThisUser.test(each))],
    };
  } catch (error) {
    return { errors: [AppError.from(error).message], warnings: [] };
  }
}
