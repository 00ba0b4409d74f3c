// SPDX-License-Identifier: MPL-2.0
// The `node pool` commands that list and delete pools.

import { routes } from '@serai/api';
import { defineCommand } from '../../../command.ts';
import { exactArgs, nextPageText, pageFlags, pageOptions, verboseFlag } from '../../../common-flags.ts';
import { connect } from '../../../connection/api.ts';
import { guardDeletion, guardFlags } from '../../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../../output/data.ts';
import { formatBool, shortId } from '../../../output/format.ts';
import { formatList } from '../../../output/ui.ts';
import { jobTable } from '../../../sections/job.ts';
import { changeCommand, listCommand } from '../../../verbs.ts';

/** The `serai node pool list` command. */
export const list = listCommand({
  usage: 'node pool list [options]',
  help: 'Lists the node pools.',
  flags: pageFlags,
  route: routes.nodePools.list,
  empty: 'No node pools',
  columns: { Name: (pool) => pool.Name, Description: (pool) => pool.Description },
});

/** The `serai node pool jobs` command. */
export const jobs = listCommand({
  usage: 'node pool jobs [options] <node-pool>',
  help: 'Lists the jobs of a node pool.',
  flags: pageFlags,
  argument: 'the node pool',
  route: routes.nodePools.jobs,
  input: ({ api, argument: name }) => ({ params: { name }, options: { namespace: api.namespace } }),
  empty: 'No jobs',
  text: (jobs, { api }) => jobTable(jobs, api.namespace === '*'),
});

/** The `serai node pool nodes` command. */
export const nodes = defineCommand({
  usage: 'node pool nodes [options] <node-pool>',
  help: 'Lists the nodes of a pool.',
  flags: { ...verboseFlag, ...dataFlags, ...pageFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the node pool');
    const name = args[0] ?? '';
    const { value, meta } = await connect(context, flags).client.request(routes.nodePools.nodes, {
      params: { name },
      options: pageOptions(flags),
    });
    const nodes = value ?? [];
    if (await printData(context, flags, { value: nodes, schema: schemaOf(routes.nodePools.nodes) })) return 0;
    const rows = nodes.map((node) => [
      shortId(node.ID, flags.bool('verbose')),
      node.Datacenter,
      node.Name,
      node.NodeClass,
      formatBool(node.Drain),
      node.SchedulingEligibility,
      node.Status,
    ]);
    const head = ['ID', 'DC', 'Name', 'Class', 'Drain', 'Eligibility', 'Status'];
    context.ui.output(rows.length === 0 ? 'No nodes' : formatList([head, ...rows]));
    if (meta.NextToken !== '') context.ui.output(nextPageText('node pool nodes', meta.NextToken));
    return 0;
  },
});

/** The `serai node pool delete` command. */
export const remove = changeCommand({
  usage: 'node pool delete [options] <node-pool>',
  help: `
Deletes a node pool. It must have no nodes and no running jobs. The "default" and "all" pools cannot be deleted.`,
  flags: guardFlags,
  argument: 'the node pool',
  attempt: 'Error deleting node pool',
  change: async (call) => {
    const { api, argument: name } = call;
    await guardDeletion(call, 'node-pool', name);
    await api.client.value(routes.nodePools.delete, { params: { name } });
    return `Successfully deleted node pool ${JSON.stringify(name)}!`;
  },
});
