// SPDX-License-Identifier: MPL-2.0

import { type ResponseOf, routes } from '@serai/api';
import type { Command } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { formatKeyValue } from '../../output/ui.ts';

/** The `serai operator autopilot get-config` command. */
export const command: Command = {
  usage: 'operator autopilot get-config [options]',
  help: 'Shows the Autopilot configuration.',
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { client } = connect(context, flags);
    context.ui.output(text(await client.value(routes.operator.autopilotConfiguration, {})));
    return 0;
  },
};

function text(config: ResponseOf<typeof routes.operator.autopilotConfiguration>): string {
  return formatKeyValue([
    ['CleanupDeadServers', String(config.CleanupDeadServers)],
    ['LastContactThreshold', config.LastContactThreshold],
    ['MaxTrailingLogs', String(config.MaxTrailingLogs)],
    ['MinQuorum', String(config.MinQuorum)],
    ['ServerStabilizationTime', config.ServerStabilizationTime],
    ['EnableRedundancyZones', String(config.EnableRedundancyZones)],
    ['DisableUpgradeMigration', String(config.DisableUpgradeMigration)],
    ['EnableCustomUpgrades', String(config.EnableCustomUpgrades)],
  ]);
}
