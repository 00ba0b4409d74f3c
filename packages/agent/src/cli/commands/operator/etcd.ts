// SPDX-License-Identifier: MPL-2.0
// The `operator etcd` commands.

import { resolve } from 'node:path';
import { type EtcdStatus, routes } from '@serai/api';
import { AppError, poll } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs, jsonFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { formatJson, formatTime } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

type Client = ReturnType<typeof connect>['client'];

/** Timeout in milliseconds for all etcd members to be healthy again after one has restarted. */
const settleTimeoutMs = 120_000;

/** The `serai operator etcd status` command. */
export const status = defineCommand({
  usage: 'operator etcd status [options]',
  help: 'Shows the etcd version of each server, and whether its package has a newer one.',
  flags: jsonFlag,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const found = await connect(context, flags).client.value(routes.operator.etcdStatus, {});
    if (flags.bool('json')) {
      context.ui.output(formatJson(found));
      return 0;
    }
    const rows = (found.Servers ?? []).map(({ Name, Version, IsBundled, Bundled, Error: error }) => [
      Name,
      Version,
      Version === '' ? '' : IsBundled ? 'package' : 'host',
      (Bundled ?? []).join(', '),
      error === '' ? 'healthy' : error,
    ]);
    context.ui.output(formatList([['Server', 'Version', 'Source', 'In package', 'Status'], ...rows]));
    const newest = found.Steps?.at(-1)?.To;
    if (newest !== undefined) context.ui.output(`\n"serai operator etcd upgrade" upgrades to ${newest}.`);
    return 0;
  },
});

/** The `serai operator etcd upgrade` command. */
export const upgrade = defineCommand({
  usage: 'operator etcd upgrade [options]',
  help: `
Upgrades the servers' etcd to the newest version that their packages contain. It saves a snapshot in the current directory,
and then restarts one member at a time while all are healthy. Tasks keep running. If it is interrupted, run it again.

An upgraded etcd can't be downgraded. This command needs a management token.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { client } = connect(context, flags);
    let found = await client.value(routes.operator.etcdStatus, {});
    if (found.Blocked !== '') throw new AppError('conflict', `etcd can't be upgraded now: ${found.Blocked}`);
    const without = found.Servers?.find(({ Bundled }) => !Bundled?.length);
    if (without)
      throw new AppError(
        'conflict',
        `${without.Name} has no bundled etcd: install Serai's Debian or RPM package or its archive there, and remove server.state.etcd_binary`,
      );
    if (found.Steps?.length) await saveSnapshot(context, client);
    for (let step = found.Steps?.[0]; step; step = found.Steps?.[0]) {
      context.ui.output(`==> ${step.Server}: etcd ${step.From} to ${step.To}`);
      found = await takeStep(context, client, found.Steps?.length ?? 0);
    }
    const versions = new Set(found.Servers?.map(({ Version }) => Version));
    context.ui.output(`All servers run etcd ${[...versions].join(' or ')}`);
    return 0;
  },
});

async function saveSnapshot({ cwd, clock, ui }: CommandContext, client: Client): Promise<void> {
  const name = `serai-before-etcd-upgrade-${formatTime(clock.nowMs()).replace(/[-:]/g, '')}.snap`;
  const { saveSnapshotFile } = await import('#storage');
  await saveSnapshotFile(client, { path: resolve(cwd, name), stale: false, key: undefined });
  ui.output(`==> Saved a snapshot as ${name}`);
}

/** Upgrades one member, and waits until all are healthy. Its restart can interrupt the call, so the status decides. */
async function takeStep({ clock }: CommandContext, client: Client, stepsLeft: number): Promise<EtcdStatus> {
  let failure: unknown;
  await client.value(routes.operator.etcdUpgrade, {}).catch((error: unknown) => {
    failure = error;
  });
  let blocked: string | undefined;
  const settled = await poll({ clock }, { everyMs: 1_000, forMs: settleTimeoutMs }, async () => {
    const found = await client.value(routes.operator.etcdStatus, {}).catch(() => undefined);
    blocked = found?.Blocked;
    return blocked === '' && found;
  });
  if (!settled)
    throw new AppError(
      'unavailable',
      `the upgrade stopped: ${blocked ?? 'the servers do not respond'}. Run it again once "serai operator etcd status" shows all servers as healthy`,
    );
  if ((settled.Steps?.length ?? 0) < stepsLeft) return settled;
  throw failure ?? new AppError('conflict', 'the server still runs its old etcd: see its log');
}
