// SPDX-License-Identifier: MPL-2.0

import { type Project, routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { detachFlag, verboseFlag } from '../../common-flags.ts';
import { confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { formatUnixNano } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';
import { awaitProject, detachFromProject } from './follow.ts';
import { composeGlobalFlags, selectedComposeJob } from './project.ts';

/** The `serai compose rollback` command. */
export const command = defineCommand({
  usage: 'compose rollback [options]',
  help: `
Goes back to the latest other release that succeeded, with its images, files and environment. Only the services that
differ are replaced. Data, replica counts and values that were set in the cluster stay, and no migration runs.

A second rollback undoes the first. One that puts a service back on another volume needs -yes in a script.`,
  flags: {
    ...composeGlobalFlags,
    ...detachFlag,
    ...verboseFlag,
    ...guardFlags,
    list: { kind: 'bool', help: 'List the releases, and change nothing.' },
    to: { kind: 'text', hint: 'number', help: 'Go back to this release.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    if (flags.has('to') && !/^[1-9]\d{0,8}$/.test(flags.text('to')))
      throw new UsageError('-to takes the number of a release: see -list');
    const { api, session, job } = await selectedComposeJob(context, flags);
    const { ID: id } = job;
    const project = await api.client.value(routes.project.get, { params: { id } });
    if (flags.bool('list')) {
      context.ui.output(releaseTable(project));
      return 0;
    }
    const Release = Number(flags.text('to'));
    const target = project.Releases?.find((each) => (Release ? each.Number === Release : each.CanRollBack));
    await confirmUnnamedLoss(context, target?.LeftData ?? [], flags.bool('yes'));
    const operation = await api.client.value(routes.project.rollback, {
      params: { id },
      body: { Release },
    });
    if (flags.bool('verbose')) session.step(`Started operation ${operation.ID}`);
    const change = { id, operation, verb: 'roll back' };
    if (flags.bool('detach')) return await detachFromProject(context, api, change);
    const code = await awaitProject(context, api, change);
    if (code === 0) session.step(`Rolled back "${id}"`);
    return code;
  },
});

function releaseTable({ Releases, Release }: Project): string {
  const rows = (Releases ?? []).map((each) => [
    String(each.Number),
    each.Kind,
    each.Number === Release && each.Status === 'successful' ? 'current' : each.Status,
    formatUnixNano(each.Time),
    each.By,
    each.Commit.replace(/(?<=^\w{8})\w+/, ''),
    (each.Changes ?? []).join('; '),
  ]);
  return formatList([['Release', 'Kind', 'Status', 'Started', 'By', 'Commit', 'Changes'], ...rows]);
}
