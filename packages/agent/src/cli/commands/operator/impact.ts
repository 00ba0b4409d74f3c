// SPDX-License-Identifier: MPL-2.0

import { type Impact, routes, unlessStatus } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findNode } from '../../connection/find.ts';
import { closedRouteLines, impactLines } from '../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { shortId } from '../../output/format.ts';
import { formatList, paint } from '../../output/ui.ts';

/** The `serai operator impact` command. */
export const command = defineCommand({
  usage: 'operator impact [options]',
  help: `
Previews the impact of a drain, stop or restart without changing anything: which allocations would move and where,
which would fit on no other node, and which services would temporarily have no instances.

    serai operator impact -action=drain -node=m2
    serai operator impact -job=web
    serai operator impact -delete=namespace/staging -cascade

A job or an allocation needs its full ID.`,
  flags: {
    ...dataFlags,
    action: { kind: 'text', default: 'stop', help: 'Action to preview: drain (a node), stop or restart.' },
    node: {
      kind: 'text',
      hint: 'node',
      help: 'All allocations on the node with this name, ID or ID prefix.',
    },
    job: { kind: 'text', hint: 'id', help: 'All allocations of this job.' },
    alloc: { kind: 'text', hint: 'id', help: 'This allocation.' },
    delete: {
      kind: 'text',
      hint: 'kind/name',
      help: 'Preview deleting a namespace, node-pool, policy, role, auth-method, binding-rule, token or user.',
    },
    cascade: { kind: 'bool', help: 'With -delete: preview the deletion with -cascade.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    if (flags.has('delete')) {
      const [Kind = '', ...name] = flags.text('delete').split('/');
      const body = { Kind, Name: name.join('/'), Cascade: flags.bool('cascade'), Spec: '' };
      const value = await connect(context, flags).client.value(routes.overview.changeImpact, { body });
      if (!(await printData(context, flags, { value, schema: schemaOf(routes.overview.changeImpact) })))
        context.ui.output(impactLines(value, body).join('\n') || 'Nothing refers to it');
      return 0;
    }
    const [node, job, alloc] = (['node', 'job', 'alloc'] as const).map((name) => flags.text(name));
    if ([node, job, alloc].filter(Boolean).length !== 1)
      throw new UsageError('specify one of -node, -job and -alloc');
    const api = connect(context, flags);
    // A token that may not list nodes can still name one by its full ID.
    const found = node ? await unlessStatus([403], findNode(api, node)) : undefined;
    const query = { action: flags.text('action'), node: found?.ID ?? node, job, alloc };
    const impact = await api.client.value(routes.overview.impact, { query });
    if (!(await printData(context, flags, { value: impact, schema: schemaOf(routes.overview.impact) })))
      print(context, impact);
    return 0;
  },
});

function print({ ui }: CommandContext, impact: Impact): void {
  const { Allocations, Services, Hidden } = impact;
  const rows = (Allocations ?? []).map(({ ID, JobID, Group, NodeName, Fate, To, Why }) => [
    shortId(ID),
    JobID,
    Group,
    NodeName,
    To === '' ? Fate : `${Fate} to ${To}`,
    Why,
  ]);
  ui.output(
    rows.length === 0
      ? 'No running allocations are affected'
      : formatList([['ID', 'Job', 'Group', 'Node', 'What Happens', 'Why'], ...rows]),
  );
  if (Hidden > 0) ui.output(`… and ${Hidden} allocations that your token cannot read`);
  for (const line of closedRouteLines(impact)) ui.output(line);
  const gaps = (Services ?? []).filter(({ Left }) => Left === 0);
  if (gaps.length === 0) return;
  ui.output(`\n${paint(ui, 'yellow', 'Services temporarily without instances:')}`);
  for (const { Name, Namespace, Instances } of gaps) ui.output(`  ${Name} (${Namespace}): all ${Instances}`);
}
